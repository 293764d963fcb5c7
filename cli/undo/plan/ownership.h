// Finds the owners and dependents of the objects in one state. Pure.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cli/undo/plan/entries.h"

namespace keelson::undo {

// All keys that it returns point into the entries, which must outlive it.
class Ownership {
 public:
  Ownership(const Entries& entries, std::string root);

  // The key of the object that a reference of `dependent` means; "" if there is none. An opaque
  // object counts if it has the owner's kind and name.
  std::string_view find_owner(std::string_view dependent,
                              const kubernetes::OwnerReference& reference) const;
  // Those of the owners of `key` that exist.
  std::vector<std::string_view> owners_of(std::string_view key) const;
  std::vector<std::string_view> dependents_of(std::string_view key) const;

 private:
  const Entries& entries_;
  const std::string root_;
  std::multimap<std::string_view, std::string_view> by_uid_;  // tenants' clusters may be clones
  std::multimap<std::string_view, std::string_view> opaque_by_name_;
  std::multimap<std::string_view, std::string_view> dependents_;
};

}  // namespace keelson::undo
