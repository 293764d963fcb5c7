// Which keys `keelson history` and `keelson undo` are asked about. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "api/kubernetes/objects/object_key.h"

namespace keelson::history {

// An object in kubectl's words.
struct ObjectName {
  std::string type, name;
  std::string name_space;  // ignored for a cluster-scoped resource; a Namespace's own; "": any

  bool matches(const kubernetes::ObjectKey& object) const;
  bool is_namespace() const;
  // For a message. It does not know whether the resource has namespaces.
  std::string describe() const;
};

// A key must match one item of each list that is not empty.
struct Selection {
  std::string root;  // kube-apiserver's --etcd-prefix, from kubernetes::storage_root()
  std::vector<std::string> namespaces = {};  // with the Namespaces themselves
  std::vector<std::string> types = {};
  std::vector<std::string> names = {};
  std::vector<std::string> prefixes = {};
  std::vector<ObjectName> objects = {};

  // Whether it selects by more than prefixes, and so only Kubernetes objects.
  bool names_objects() const;
  bool matches(std::string_view key) const;
  // Whether a selected object may be deleted together with this one.
  bool is_related(std::string_view key) const;
  // Whether it is the bookkeeping of Kubernetes, such as a Lease or an Event, and is not asked for
  // by its type or a prefix.
  bool is_noise(std::string_view key) const;
};

}  // namespace keelson::history
