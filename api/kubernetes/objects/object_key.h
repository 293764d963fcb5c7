// Translates between the key of an object and the words that kubectl has for it. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace keelson::kubernetes {

// Values of ObjectKey::directory.
inline constexpr std::string_view kNamespaces = "namespaces";
inline constexpr std::string_view kDefinitions = "apiextensions.k8s.io/customresourcedefinitions";
inline constexpr std::string_view kClaims = "persistentvolumeclaims";
inline constexpr std::string_view kVolumes = "persistentvolumes";
inline constexpr std::string_view kServices = "services/specs";
inline constexpr std::string_view kEndpoints = "services/endpoints";
inline constexpr std::string_view kPods = "pods";
inline constexpr std::string_view kNodes = "minions";
inline constexpr std::string_view kLeases = "leases";
inline constexpr std::string_view kEvents = "events";

// The parts of a key, into which they point.
struct ObjectKey {
  std::string_view root;        // as from storage_root()
  std::string_view directory;   // such as "pods" or "example.com/databases"
  std::string_view name_space;  // "" for a cluster-scoped object
  std::string_view name;

  std::string key() const;
  // What the keys of all objects of its resource begin with.
  std::string resource_prefix() const;
  // Such as "pods", "deployments.apps" or "databases.example.com".
  std::string resource() const;
  // For kubectl, such as "deployment/web" or "databases.example.com/db".
  std::string type_and_name() const;
  // For a message, such as "deployment/web in shop". Safe on a terminal.
  std::string describe() const;

  // Whether deleting it deletes the objects that it holds or defines.
  bool is_container() const { return directory == kNamespaces || directory == kDefinitions; }
  // Its own name for a Namespace, and otherwise `name_space`.
  std::string_view related_namespace() const {
    return directory == kNamespaces ? name : name_space;
  }
  // The keys of its Namespace and of its CustomResourceDefinition; "" if it needs none.
  std::string namespace_key() const;
  std::string definition_key() const;
};

// Nothing if the key is not that of an object. The root of a key outside `root` is guessed.
std::optional<ObjectKey> parse_object_key(std::string_view key, std::string_view root);

// Whether kubectl takes `type` for the object's resource: its plural, singular or kind, with or
// without its group, or the short name of a built-in resource.
bool is_of_type(const ObjectKey& object, std::string_view type);
// Whether that is so for a built-in resource, which kubectl prefers to a custom one.
bool is_built_in_type(std::string_view type);

}  // namespace keelson::kubernetes
