#include "api/kubernetes/system_keys.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "api/kubernetes/keys.h"

namespace keelson::kubernetes {

bool is_api_server_key(std::string_view key) {
  // Every put comes here, and rfind() compares byte by byte.
  const auto* slash = static_cast<const char*>(memrchr(key.data(), '/', key.size()));
  if (slash == nullptr) return key == "compact_rev_key";
  const std::string_view directory(key.data(), slash + 1);
  if (directory.ends_with("/leases/kube-system/"))
    return key.substr(directory.size()).starts_with("apiserver-");
  // A namespace may have such a name too.
  return (directory.ends_with("/masterleases/") || directory.ends_with("/peerserverleases/")) &&
         split_key(key).name_space.empty();
}

bool is_bootstrap_key(std::string_view key) {
  // The directory of the resource, and the start of what follows it.
  static constexpr std::pair<std::string_view, std::string_view> kKeys[] = {
      {"/clusterroles/", "system:"},
      {"/clusterroles/", "admin"},
      {"/clusterroles/", "cluster-admin"},
      {"/clusterroles/", "edit"},
      {"/clusterroles/", "view"},
      {"/clusterrolebindings/", "system:"},
      {"/clusterrolebindings/", "cluster-admin"},
      {"/roles/", "kube-"},
      {"/rolebindings/", "kube-"},
      {"/serviceaccounts/", "kube-system/"},
      {"/configmaps/", "kube-system/extension-apiserver-"},
      {"/configmaps/", "kube-system/kube-apiserver-"},
      {"/namespaces/", "kube-"},
      {"/priorityclasses/", "system-"},
      {"/flowschemas/", ""},
      {"/prioritylevelconfigurations/", ""},
      {"/apiregistration.k8s.io/apiservices/", ""},
      {"/servicecidrs/", "kubernetes"},
      {"/ipaddresses/", ""},
      {"/ranges/", ""},
  };
  const std::string_view resource = split_key(key).resource;
  return std::ranges::any_of(kKeys, [&](const auto& each) {
    return resource.ends_with(each.first) && key.substr(resource.size()).starts_with(each.second);
  });
}

}  // namespace keelson::kubernetes
