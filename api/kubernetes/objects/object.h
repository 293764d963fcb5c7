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

// Of a StatefulSet whose controller deletes the claims of the pods that it scales away.
struct ScalingPolicy {
  std::vector<std::string> claim_templates;
  int64_t first_ordinal = 0, replicas = 0;

  bool keeps(int64_t ordinal) const {
    return ordinal >= first_ordinal && ordinal - first_ordinal < replicas;
  }
};

struct Object {
  std::string uid;
  std::string version;                  // its apiVersion without the group
  std::vector<OwnerReference> owners;   // with the ServiceAccount of a token
  std::vector<std::string> finalizers;  // with those in the spec of a Namespace
  bool terminating = false;             // it has a deletionTimestamp
  // Field::digest() of all but its status and the metadata that every write changes.
  uint64_t content = 0;
  uint64_t body = 0;  // the same without any metadata, where controllers keep notes too

  std::string node;                 // of a Pod
  std::vector<std::string> claims;  // likewise, those that it mounts
  // A digest of what has run, and would run again without it: the node of a Pod, and the status of
  // a Job or a CronJob. 0 for other kinds.
  uint64_t progress = 0;
  bool is_unfinished = false;            // a Job, or a Pod that runs to completion
  bool expires = false;                  // a Job that is deleted some time after it has finished
  std::string volume;                    // of a PersistentVolumeClaim
  std::optional<VolumeBinding> binding;  // of a PersistentVolume
  // Of a Service or a Node, as a message names them: "address 10.96.0.7", "node port 30080" and
  // "pod range 10.244.1.0/24".
  std::vector<std::string> addresses;
  std::vector<int64_t> node_ports;  // of a Service
  bool selects_pods = false;        // a Service whose endpoints a controller maintains
  bool has_settings = false;        // a ServiceAccount that has more than its controller gives it
  std::optional<Definition> definition;
  std::optional<ScalingPolicy> scaling;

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
