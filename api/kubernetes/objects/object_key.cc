#include "api/kubernetes/objects/object_key.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/strings/ascii.h"
#include "api/base/text.h"
#include "api/base/utf8.h"
#include "api/kubernetes/keys.h"
#include "api/kubernetes/resources.h"

namespace keelson::kubernetes {
namespace {

// As `kubectl api-resources` lists them.
constexpr std::pair<std::string_view, std::string_view> kShortNames[] = {
    {"cj", "cronjobs"},
    {"cm", "configmaps"},
    {"crd", "customresourcedefinitions"},
    {"crds", "customresourcedefinitions"},
    {"csr", "certificatesigningrequests"},
    {"deploy", "deployments"},
    {"ds", "daemonsets"},
    {"ep", "endpoints"},
    {"ev", "events"},
    {"hpa", "horizontalpodautoscalers"},
    {"ing", "ingresses"},
    {"ip", "ipaddresses"},
    {"limits", "limitranges"},
    {"netpol", "networkpolicies"},
    {"no", "nodes"},
    {"ns", "namespaces"},
    {"pc", "priorityclasses"},
    {"pdb", "poddisruptionbudgets"},
    {"po", "pods"},
    {"pv", "persistentvolumes"},
    {"pvc", "persistentvolumeclaims"},
    {"quota", "resourcequotas"},
    {"rc", "replicationcontrollers"},
    {"rs", "replicasets"},
    {"sa", "serviceaccounts"},
    {"sc", "storageclasses"},
    {"sts", "statefulsets"},
    {"svc", "services"},
    {"vac", "volumeattributesclasses"},
};

bool is_plural_of(std::string_view plural, const std::string& word) {
  if (plural == word || plural == word + "s" || plural == word + "es") return true;
  return word.ends_with('y') && plural == word.substr(0, word.size() - 1) + "ies";
}

// Right for the built-in resources only.
std::string singular_of(std::string_view plural) {
  const auto without = [&](size_t letters) {
    return std::string(plural.substr(0, plural.size() - letters));
  };
  if (plural == "endpoints") return without(0);
  if (plural.ends_with("ies")) return without(3) + "y";
  return without(plural.ends_with("sses") ? 2 : 1);
}

bool has_group(std::string_view directory) {
  return base::cut(directory, '/').first.find('.') != std::string_view::npos;
}

std::optional<ObjectKey> parse_below(std::string_view key, size_t root_size) {
  const std::string_view path = key.substr(root_size);
  size_t end = path.find('/');
  if (end == std::string_view::npos || end == 0) return std::nullopt;
  if (has_group(path) || path.starts_with("services/")) end = path.find('/', end + 1);
  if (end == std::string_view::npos) return std::nullopt;
  ObjectKey out{key.substr(0, root_size), path.substr(0, end), "", path.substr(end + 1)};
  if (out.name.find('/') != std::string_view::npos)
    std::tie(out.name_space, out.name) = base::cut(out.name, '/');
  const Resource& known = resource_in(out.directory);
  const bool is_api_servers_own = known.name.empty() && known.scope != Resource::kUnlisted;
  const bool is_too_deep = out.name.find('/') != std::string_view::npos;
  if (is_api_servers_own || is_too_deep || out.name.empty()) return std::nullopt;
  return out;
}

}  // namespace

std::string ObjectKey::resource_prefix() const {
  return std::string(root).append(directory).append("/");
}

std::string ObjectKey::key() const {
  return resource_prefix().append(name_space).append(name_space.empty() ? "" : "/").append(name);
}

std::string ObjectKey::resource() const {
  const bool is_known = has_group(directory) || !resource_in(directory).name.empty();
  return is_known ? resource_of(resource_prefix(), root) : std::string(directory);
}

std::string ObjectKey::type_and_name() const {
  const std::string_view built_in =
      directory == kDefinitions ? "customresourcedefinitions" : resource_in(directory).name;
  return (built_in.empty() ? resource() : singular_of(built_in)).append("/").append(name);
}

std::string ObjectKey::describe() const {
  return base::printable(
      type_and_name().append(name_space.empty() ? "" : " in ").append(name_space));
}

std::string ObjectKey::namespace_key() const {
  return name_space.empty() ? "" : ObjectKey{root, kNamespaces, "", name_space}.key();
}

std::string ObjectKey::definition_key() const {
  const bool is_built_in = !has_group(directory) || directory == kDefinitions ||
                           directory.starts_with("apiregistration.k8s.io/");
  return is_built_in ? "" : ObjectKey{root, kDefinitions, "", resource()}.key();
}

std::optional<ObjectKey> parse_object_key(std::string_view key, std::string_view root) {
  if (key.starts_with(root)) return parse_below(key, root.size());
  if (!split_key(key).kubernetes) return std::nullopt;
  return parse_below(key, possible_storage_prefixes(key).back().size());
}

bool is_of_type(const ObjectKey& object, std::string_view type) {
  const std::string resource = object.resource();
  const auto [plural, group] = base::cut(resource, '.');
  const std::string lower = absl::AsciiStrToLower(std::string(type));
  const auto [word, wanted_group] = base::cut(lower, '.');
  // A version may precede the group, as in deployments.v1.apps.
  const bool is_in_group =
      wanted_group.empty() || wanted_group == group ||
      (wanted_group.starts_with('v') && base::cut(wanted_group, '.').second == group);
  if (!is_in_group) return false;
  const bool is_short_name = object.definition_key().empty() &&
                             std::ranges::count(kShortNames, std::pair(word, plural)) > 0;
  return is_short_name || is_plural_of(plural, std::string(word));
}

bool is_built_in_type(std::string_view type) {
  const auto is_in = [&](std::string_view directory) {
    return is_of_type({"/", directory, "", ""}, type);
  };
  return is_in(kDefinitions) ||
         std::ranges::any_of(built_in_resources(), is_in, &Resource::directory);
}

}  // namespace keelson::kubernetes
