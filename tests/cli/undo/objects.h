// Builds stored objects and states for the tests of undo.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "cli/undo/plan/plan.h"

namespace keelson::undo {

inline constexpr char kRoot[] = "/registry/";

// An object in JSON, as kube-apiserver stores it with --storage-media-type=application/json.
class Stored {
 public:
  // `path` is its key below the root. Its UID is that path, unless uid() sets another.
  Stored(const std::string& kind, const std::string& path) : key_(kRoot + path) {
    json_ = {{"apiVersion", "v1"}, {"kind", kind}};
    json_["metadata"] = {{"name", path.substr(path.rfind('/') + 1)}, {"uid", path}};
  }

  const std::string& key() const { return key_; }
  std::string value() const { return json_.dump(); }

  // Each returns a changed copy. `pointer` is a JSON pointer.
  Stored with(const std::string& pointer, const nlohmann::json& value) const {
    Stored out = *this;
    out.json_[nlohmann::json::json_pointer(pointer)] = value;
    return out;
  }
  Stored uid(const std::string& uid) const { return with("/metadata/uid", uid); }
  Stored terminating() const { return with("/metadata/deletionTimestamp", "2026-01-31T14:05:00Z"); }
  Stored finalizer(const std::string& name) const {
    return with("/metadata/finalizers", nlohmann::json::array({name}));
  }
  Stored owned_by(const Stored& owner, bool controller = true) const {
    const nlohmann::json reference = {{"kind", owner.json_["kind"]},
                                      {"name", owner.json_["metadata"]["name"]},
                                      {"uid", owner.json_["metadata"]["uid"]},
                                      {"controller", controller}};
    Stored out = *this;
    out.json_["metadata"]["ownerReferences"].push_back(reference);
    return out;
  }
  Stored bound_to(const Stored& claim) const {
    const kubernetes::ObjectKey place = *kubernetes::parse_object_key(claim.key_, kRoot);
    return with("/spec/claimRef", {{"namespace", place.name_space},
                                   {"name", place.name},
                                   {"uid", claim.json_["metadata"]["uid"]}});
  }

 private:
  std::string key_;
  nlohmann::json json_;
};

inline Stored name_space(const std::string& name) {
  return Stored("Namespace", "namespaces/" + name).with("/spec/finalizers/0", "kubernetes");
}

inline Stored definition(const std::string& plural) {
  return Stored("CustomResourceDefinition",
                "apiextensions.k8s.io/customresourcedefinitions/" + plural + ".example.com")
      .with("/spec/versions/0/name", "v1")
      .with("/status/storedVersions/0", "v1");
}

// `path` is its namespace and name.
inline Stored claim(const std::string& path, const std::string& volume) {
  return Stored("PersistentVolumeClaim", "persistentvolumeclaims/" + path)
      .finalizer("kubernetes.io/pvc-protection")
      .with("/spec/volumeName", volume);
}

inline Stored volume(const std::string& name, const std::string& policy) {
  return Stored("PersistentVolume", "persistentvolumes/" + name)
      .with("/spec/persistentVolumeReclaimPolicy", policy)
      .with("/spec/csi", {{"driver", "example.com"}, {"volumeHandle", name}});
}

// Its controller deletes the claims "data-db-N" of the pods that it scales away.
inline Stored pruning_set(int replicas) {
  return Stored("StatefulSet", "statefulsets/shop/db")
      .with("/apiVersion", "apps/v1")
      .with("/spec/replicas", replicas)
      .with("/spec/persistentVolumeClaimRetentionPolicy/whenScaled", "Delete")
      .with("/spec/volumeClaimTemplates/0/metadata/name", "data");
}

inline Entry entry_of(const std::string& key, const std::string& value, Revision create = 1) {
  return ValueReader(nullptr).read({key, value, create, create, 1, 0});
}

inline Entries entries_of(const std::vector<Stored>& objects, Revision create = 1) {
  Entries out;
  for (const Stored& each : objects) out[each.key()] = entry_of(each.key(), each.value(), create);
  return out;
}

// Such as "create pods/shop/a".
inline std::vector<std::string> steps_of(const Plan& plan) {
  std::vector<std::string> out;
  out.reserve(plan.steps.size());
  for (const Step& step : plan.steps)
    out.push_back(std::string(name_of(step.action)) + " " + step.key.substr(sizeof kRoot - 1));
  return out;
}

// Such as "finalizer leaves out pods/shop/a" or "volume_gone at persistentvolumeclaims/shop/a".
inline std::vector<std::string> findings_of(const Plan& plan) {
  std::vector<std::string> out;
  out.reserve(plan.findings.size());
  for (const Finding& each : plan.findings) {
    out.push_back(std::string(name_of(each.hazard)) + (each.left_out ? " leaves out " : " at ") +
                  each.key.substr(sizeof kRoot - 1));
  }
  return out;
}

}  // namespace keelson::undo
