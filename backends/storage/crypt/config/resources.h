// Maps Kubernetes resource names to the key prefixes under which kube-apiserver stores them.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"

namespace keelson::crypt {

// `secrets`, `deployments.apps`, `*.` (the core group), `*.apps`, `*.*`.
struct ResourceName {
  std::string resource, group;

  bool any_resource() const { return resource == "*"; }
  bool everything() const { return any_resource() && group == "*"; }
  std::string text() const;
  friend bool operator==(const ResourceName&, const ResourceName&) = default;
};

// InvalidArgument if kube-apiserver rejects the name. The message is worded to follow the name.
absl::Status parse_resource(std::string_view text, ResourceName& out);

// Key prefixes of a resource, each ending in a slash. Some may match no key: the name does not tell
// whether a resource is built into an API server or defined by a CustomResourceDefinition.
struct ResourcePrefixes {
  std::vector<std::string> exact;  // no other resource is stored there
  // The default path of a built-in resource that this version does not know. It omits the group,
  // so it could belong to a resource of the same name in another group.
  std::vector<std::string> inferred;
  // The path of the resource that a misspelled name seems to mean.
  std::vector<std::string> guessed = {};
};
// `storage_prefix` is normalised by kubernetes::storage_root().
ResourcePrefixes prefixes_of(const ResourceName& name, std::string_view storage_prefix);

// Why the name may not match the intended objects; "" if there is nothing to warn about.
std::string resource_warning(const ResourceName& name);

}  // namespace keelson::crypt
