// What ties a Kubernetes object to others: its identity, owners, finalizers, volume and addresses.
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "api/kubernetes/objects/document.h"

namespace keelson::kubernetes {

struct OwnerReference {
  std::string kind, name, uid;
  bool controller = false;
};

// Of a PersistentVolume.
struct VolumeBinding {
  // Its claimRef. An administrator may have reserved it by name, without a UID.
  std::string claim_namespace, claim_name, claim_uid;
  std::string disk;                   // the CSI driver and its handle; "" for other volumes
  bool erased_when_released = false;  // its reclaim policy is not Retain
  bool released = false;              // its claim is gone
};

// Of a CustomResourceDefinition.
struct Definition {
  std::vector<std::string> aliases;          // its singular and short names
  std::vector<std::string> versions;         // that kube-apiserver can read
  std::vector<std::string> stored_versions;  // in which objects may be stored
};

struct Object {
  std::string uid;
  std::string version;  // its apiVersion without the group
  std::vector<OwnerReference> owners;
  std::vector<std::string> finalizers;  // with those in the spec of a Namespace
  bool terminating = false;             // it has a deletionTimestamp
  // Field::digest() of all but its status and the metadata that every write changes.
  uint64_t content = 0;

  std::string node;                 // of a Pod
  std::vector<std::string> claims;  // likewise, those that it mounts
  // A digest of what has run, and would run again without it: the node of a Pod, and the status of
  // a Job or a CronJob. 0 for other kinds.
  uint64_t progress = 0;
  bool expires = false;                  // a Job that is deleted some time after it has finished
  std::string volume;                    // of a PersistentVolumeClaim
  std::optional<VolumeBinding> binding;  // of a PersistentVolume
  // Of a Service, as a message names them: "address 10.96.0.7" and "node port 30080".
  std::vector<std::string> addresses;
  std::vector<int64_t> node_ports;  // likewise
  bool selects_pods = false;        // a Service whose endpoints a controller maintains
  std::optional<Definition> definition;

  // Null if no controller manages it.
  const OwnerReference* controller() const;
};
// REQUIRES: document.is_object().
Object read_object(const Document& document);

// An entry of metadata.managedFields.
struct FieldManager {
  std::string name;
  absl::Time time;  // of its last change, in whole seconds
  bool writes_status = false;

  friend bool operator==(const FieldManager&, const FieldManager&) = default;
};
std::vector<FieldManager> read_field_managers(const Document& document);

}  // namespace keelson::kubernetes
