#include "cli/undo/plan/undo_scope.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace keelson::undo {
namespace {

class ScopeSearch {
 public:
  ScopeSearch(const States& states, const Ownership& past, const UndoRequest& request)
      : states_(states),
        past_(past),
        request_(request),
        reads_all_namespaces_(reads_all_namespaces(request, states.root)) {
    for (const auto& [key, entry] : states.past) {
      const std::optional<kubernetes::ObjectKey> object = states.parse(key);
      if (!object) continue;
      for (std::string container : {object->namespace_key(), object->definition_key()}) {
        if (!container.empty()) contents_[std::move(container)].push_back(key);
      }
    }
  }

  std::set<std::string_view> run() && {
    for (const std::string& key : request_.named) add(key, Reach::kWithDependents);
    while (!queue_.empty()) {
      const auto [key, reach] = queue_.back();
      queue_.pop_back();
      add_prerequisites(key);
      if (reach == Reach::kWithDependents) add_dependents(key);
    }
    return std::move(scope_);
  }

 private:
  enum class Reach : uint8_t { kAlone, kWithDependents };

  void add(std::string_view wanted, Reach reach) {
    const auto found = states_.past.find(wanted);
    if (found == states_.past.end()) return;
    const std::string_view key = found->first;
    scope_.insert(key);
    if (queued_.emplace(key, reach).second) queue_.emplace_back(key, reach);
  }

  // Also true of an object that an interrupted undo has brought back.
  bool was_deleted_since(std::string_view key) const {
    const Entry* live = find_entry(states_.live, key);
    return live == nullptr || live->is_terminating() ||
           live->create != find_entry(states_.past, key)->create;
  }

  void add_dependents(std::string_view key) {
    // Setting back the schema of a definition does not ask for the objects that were deleted since.
    const bool sets_back_definition = request_.mistake == Mistake::kChange &&
                                      states_.parse(key)->directory == kubernetes::kDefinitions;
    const bool is_asked_for = request_.named.contains(key) && !sets_back_definition;
    if (!is_asked_for && !was_deleted_since(key)) return;
    if (const auto found = contents_.find(key); found != contents_.end()) {
      for (const std::string_view each : found->second) add(each, Reach::kWithDependents);
    }
    for (const std::string_view each : past_.dependents_of(key)) {
      if (reads_all_namespaces_ || !states_.parse(each)->is_container())
        add(each, Reach::kWithDependents);
    }
  }

  void add_prerequisites(std::string_view key) {
    const kubernetes::ObjectKey object = *states_.parse(key);
    for (const std::string_view owner : past_.owners_of(key)) {
      if (!was_deleted_since(owner)) continue;
      // Otherwise the owner's controller would make its other dependents anew, with new passwords
      // and volumes. A cluster-scoped owner may own whole namespaces that nobody has asked for.
      add(owner, states_.parse(owner)->name_space.empty() ? Reach::kAlone : Reach::kWithDependents);
    }
    add(object.definition_key(), Reach::kAlone);
    // The objects of a definition do not bring back every namespace that was deleted since.
    if (request_.named.contains(key)) add(object.namespace_key(), Reach::kAlone);
    const Entry& entry = *find_entry(states_.past, key);
    if (entry.object == nullptr) return;
    for (const std::string& claim : entry.object->claims)
      add(kubernetes::ObjectKey{object.root, kubernetes::kClaims, object.name_space, claim}.key(),
          Reach::kAlone);
    add(kubernetes::ObjectKey{object.root, kubernetes::kVolumes, "", entry.object->volume}.key(),
        Reach::kAlone);
  }

  const States& states_;
  const Ownership& past_;
  const UndoRequest& request_;
  const bool reads_all_namespaces_;
  std::map<std::string, std::vector<std::string_view>, std::less<>> contents_;  // by container
  std::vector<std::pair<std::string_view, Reach>> queue_;
  std::set<std::pair<std::string_view, Reach>> queued_;
  std::set<std::string_view> scope_;
};

}  // namespace

bool reads_all_namespaces(const UndoRequest& request, std::string_view root) {
  return std::ranges::any_of(request.named, [&](const std::string& key) {
    return kubernetes::parse_object_key(key, root)->related_namespace().empty();
  });
}

bool undo_reads(const UndoRequest& request, std::string_view root, std::string_view key) {
  const auto object = kubernetes::parse_object_key(key, root);
  if (!object || object->root != root) return false;
  if (request.named.contains(key)) return true;
  if (object->directory == kubernetes::kEvents || object->directory == kubernetes::kLeases)
    return false;
  if (object->name_space.empty() || object->directory == kubernetes::kServices) return true;
  return std::ranges::any_of(request.named, [&](const std::string& each) {
    const std::string_view space = kubernetes::parse_object_key(each, root)->related_namespace();
    return space.empty() || space == object->name_space;
  });
}

bool is_named_or_inside(const UndoRequest& request, const kubernetes::ObjectKey& object) {
  return request.named.contains(object.key()) || request.named.contains(object.namespace_key());
}

std::set<std::string_view> find_scope(const States& states, const Ownership& past,
                                      const UndoRequest& request) {
  return ScopeSearch(states, past, request).run();
}

}  // namespace keelson::undo
