// The resources that kube-apiserver and OpenShift's API servers store without their group in the
// key. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace keelson::kubernetes {

struct Resource {
  // A listed scope makes the directory identify Kubernetes' keys under any prefix. It is left out
  // for rare resources, whose names other applications may use too.
  enum Scope : uint8_t { kUnlisted, kNamespaced, kCluster };

  std::string_view group, name;  // no name: kube-apiserver's own data, which its API does not serve
  Scope scope = kUnlisted;
  std::string_view directory = name;  // below --etcd-prefix; it may have two parts
};

std::span<const Resource> built_in_resources();  // those with a name
// An empty Resource if the directory is unknown. Cheap enough for every write.
const Resource& resource_in(std::string_view directory);
// Whether a resource with a name is stored in or below this top-level directory.
bool is_resource_directory(std::string_view directory);

}  // namespace keelson::kubernetes
