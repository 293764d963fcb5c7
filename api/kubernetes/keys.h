// Finds the Kubernetes resource and namespace in a key. Pure. split_key() guesses --etcd-prefix, so
// that a server, a snapshot and a data directory give the same groups without configuration:
//
//   key                                           resource                      namespace
//   /registry/pods/shop/web-0                     pods                          shop
//   /registry/minions/node-1                      nodes
//   /registry/services/specs/shop/web             services                      shop
//   /registry/cert-manager.io/issuers/shop/ca     issuers.cert-manager.io       shop
//   /tenant-a/pods/shop/web-0                     /tenant-a/pods                shop
//   /service/db/members/a     (not Kubernetes)    /service/                     db
//   compact_rev_key                               (no prefix)
//
// OpenShift's prefixes /kubernetes.io and /openshift.io are treated like /registry.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace keelson::kubernetes {

// The resource or namespace that sums up everything beyond a limit.
inline constexpr std::string_view kOther = "other";

// Longer paths and namespaces are not recognized. Kubernetes allows 253 bytes for an API group and
// 63 for a resource or namespace.
inline constexpr size_t kMaxResourcePath = 400, kMaxNamespace = 128;

// The parts of a key that decide its group. They point into the key.
struct KeyPath {
  std::string_view resource;  // the start of the key, such as "/registry/pods/"; may be empty
  std::string_view name_space;
  bool kubernetes = false;
};
// Does not allocate.
KeyPath split_key(std::string_view key);
// The base::printable() name of a KeyPath::resource. Several paths may have the same one.
std::string resource_name(std::string_view path);
// Whether KeyPath::resource is that of a built-in Kubernetes resource under a standard prefix.
bool is_built_in(std::string_view path);
// The starts of `key` that may be the --etcd-prefix of a kube-apiserver, each with its final slash,
// such as "/tenant-a/" for "/tenant-a/secrets/default/a".
std::vector<std::string_view> possible_storage_prefixes(std::string_view key);
// Whether the path below a storage prefix begins with a built-in resource.
bool starts_with_built_in(std::string_view path);

// A known --etcd-prefix as kube-apiserver normalises it, with a final slash: `registry` and
// `//registry` are both `/registry/`. The following functions take that as `root`.
std::string storage_root(std::string_view storage_prefix);
// The namespace of the object at `key`, or the name of a Namespace; "" for all other keys.
std::string_view namespace_of(std::string_view key, std::string_view root);
// The resource as an EncryptionConfiguration spells it, such as "deployments.apps". For other keys,
// their leading directories, such as "/registry/ranges/", or "" if they have none.
std::string resource_of(std::string_view key, std::string_view root);

}  // namespace keelson::kubernetes
