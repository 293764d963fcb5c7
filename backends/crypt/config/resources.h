// Where kube-apiserver keeps the objects of a resource.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace keelson::crypt {

// `secrets`, `deployments.apps`, `*.` (the core group), `*.apps`, `*.*`.
struct ResourceName {
  std::string resource, group;

  bool any_resource() const { return resource == "*"; }
  bool everything() const { return any_resource() && group == "*"; }
  std::string text() const;
  friend bool operator==(const ResourceName&, const ResourceName&) = default;
};

// "" or why kube-apiserver refuses it.
std::string parse_resource(std::string_view text, ResourceName& out);

// Key prefixes of a resource, each ending in a slash. Some may match no key: the name does not tell
// whether a resource is built into an API server or defined by a CustomResourceDefinition.
struct ResourcePrefixes {
  std::vector<std::string> exact;  // no other resource is stored there
  // The default path of a built-in resource that this version does not know. It omits the group,
  // so it could belong to a resource of the same name in another group.
  std::vector<std::string> inferred;
};
// Here and below, `storage_prefix` is normalised as kube-apiserver normalises --etcd-prefix:
// `registry`, `/registry/` and `//registry` are all `/registry`.
ResourcePrefixes prefixes_of(const ResourceName& name, std::string_view storage_prefix);

// Why the name may not match the objects that the operator means; "" if there is no such doubt.
std::string resource_warning(const ResourceName& name);

// What a key holds, for people: the name of the resource, or the key's first parts where it is of
// none, "/registry/ranges/". "" for a key without folders.
std::string resource_of(std::string_view key, std::string_view storage_prefix);

}  // namespace keelson::crypt
