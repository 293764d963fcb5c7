#include "cli/undo/plan/ownership.h"

#include <utility>

#include "api/kubernetes/objects/object_key.h"

namespace keelson::undo {
namespace {

using KeyIndex = std::multimap<std::string_view, std::string_view>;

std::vector<std::string_view> keys_under(const KeyIndex& index, std::string_view name) {
  std::vector<std::string_view> out;
  for (auto [each, end] = index.equal_range(name); each != end; ++each) out.push_back(each->second);
  return out;
}

}  // namespace

Ownership::Ownership(const Entries& entries, std::string root)
    : entries_(entries), root_(std::move(root)) {
  for (const auto& [key, entry] : entries_) {
    if (entry.is_plain_data()) continue;
    const auto object = kubernetes::parse_object_key(key, root_);
    if (!object) continue;
    if (entry.is_opaque()) opaque_by_name_.emplace(object->name, key);
    if (entry.object != nullptr) by_uid_.emplace(entry.object->uid, key);
  }
  for (const auto& [key, entry] : entries_) {
    for (const std::string_view owner : owners_of(key)) dependents_.emplace(owner, key);
  }
}

std::string_view Ownership::find_owner(std::string_view dependent,
                                       const kubernetes::OwnerReference& reference) const {
  const auto object = kubernetes::parse_object_key(dependent, root_);
  if (!object) return "";
  const auto is_within_reach = [&](const kubernetes::ObjectKey& owner) {
    return owner.root == object->root &&
           (owner.name_space.empty() || owner.name_space == object->name_space);
  };
  for (const std::string_view key : keys_under(by_uid_, reference.uid)) {
    if (is_within_reach(*kubernetes::parse_object_key(key, root_))) return key;
  }
  for (const std::string_view key : keys_under(opaque_by_name_, reference.name)) {
    const kubernetes::ObjectKey owner = *kubernetes::parse_object_key(key, root_);
    if (is_within_reach(owner) && kubernetes::is_of_type(owner, reference.kind)) return key;
  }
  return "";
}

std::vector<std::string_view> Ownership::owners_of(std::string_view key) const {
  const Entry* entry = find_entry(entries_, key);
  std::vector<std::string_view> out;
  if (entry == nullptr || entry->object == nullptr) return out;
  for (const kubernetes::OwnerReference& reference : entry->object->owners) {
    const std::string_view owner = find_owner(key, reference);
    if (!owner.empty()) out.push_back(owner);
  }
  return out;
}

std::vector<std::string_view> Ownership::dependents_of(std::string_view key) const {
  return keys_under(dependents_, key);
}

}  // namespace keelson::undo
