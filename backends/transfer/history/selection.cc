#include "backends/transfer/history/selection.h"

#include <algorithm>

#include "api/kubernetes/keys.h"

namespace keelson::history {
namespace {

template <class Item, class Predicate>
bool is_empty_or_has(const std::vector<Item>& items, Predicate predicate) {
  return items.empty() || std::ranges::any_of(items, predicate);
}

}  // namespace

bool ObjectName::matches(const kubernetes::ObjectKey& object) const {
  const bool is_in_namespace =
      name_space.empty() || object.name_space.empty() || object.name_space == name_space;
  if (object.name != name || !is_in_namespace || !kubernetes::is_of_type(object, type))
    return false;
  return object.definition_key().empty() || !kubernetes::is_built_in_type(type);
}

bool ObjectName::is_namespace() const {
  return kubernetes::is_of_type({"/", kubernetes::kNamespaces, "", name}, type);
}

std::string ObjectName::describe() const {
  return type + "/" + name + (is_namespace() ? "" : " (-n " + name_space + ")");
}

bool Selection::names_objects() const {
  return !namespaces.empty() || !types.empty() || !names.empty() || !objects.empty();
}

bool Selection::matches(std::string_view key) const {
  if (!is_empty_or_has(prefixes, [&](const auto& prefix) { return key.starts_with(prefix); }))
    return false;
  if (!names_objects()) return true;
  const std::optional<kubernetes::ObjectKey> object = kubernetes::parse_object_key(key, root);
  if (!object || (object->root != root && prefixes.empty())) return false;
  const std::string_view space = object->related_namespace();
  return is_empty_or_has(namespaces, [&](const auto& each) { return each == space; }) &&
         is_empty_or_has(objects, [&](const auto& each) { return each.matches(*object); }) &&
         is_empty_or_has(names, [&](const auto& each) { return each == object->name; }) &&
         is_empty_or_has(types, [&](const auto& each) { return is_of_type(*object, each); });
}

bool Selection::is_related(std::string_view key) const {
  const std::optional<kubernetes::ObjectKey> object = kubernetes::parse_object_key(key, root);
  if (!object || object->directory == kubernetes::kNodes) return false;
  const auto is_in_its_cluster = [&](const auto& each) { return each.starts_with(object->root); };
  if (prefixes.empty() ? object->root != root : std::ranges::none_of(prefixes, is_in_its_cluster))
    return false;
  const std::string_view space = object->related_namespace();
  if (space.empty()) return true;
  const auto may_be_in_it = [&](const ObjectName& each) {
    return each.name_space.empty() || each.name_space == space;
  };
  return is_empty_or_has(namespaces, [&](const auto& each) { return each == space; }) &&
         is_empty_or_has(objects, may_be_in_it);
}

bool Selection::is_noise(std::string_view key) const {
  constexpr std::string_view kDirectories[] = {
      "/events/", "/leases/", "/ranges/", "/masterleases/", "/peerserverleases/", "/ipaddresses/"};
  if (key == "compact_rev_key") return true;
  const kubernetes::KeyPath path = kubernetes::split_key(key);
  const auto is_in = [&](std::string_view directory) { return path.resource.ends_with(directory); };
  if (!path.kubernetes || std::ranges::none_of(kDirectories, is_in)) return false;
  const std::optional<kubernetes::ObjectKey> object = kubernetes::parse_object_key(key, root);
  const bool is_custom_resource = object && !object->definition_key().empty();
  if (is_custom_resource) return false;
  const auto is_inside = [&](const auto& prefix) { return prefix.starts_with(path.resource); };
  const bool is_asked_for =
      !types.empty() || !objects.empty() || std::ranges::any_of(prefixes, is_inside);
  return !is_asked_for || !matches(key);
}

}  // namespace keelson::history
