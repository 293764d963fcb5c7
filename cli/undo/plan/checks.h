// What can go wrong with one write, as `undo` and `restore` both check it. Each check returns what
// it has found, and the planner decides whether that leaves the write out. Pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cli/undo/plan/ownership.h"
#include "cli/undo/plan/plan.h"

namespace keelson::undo {

// False for other objects than volumes.
bool is_erased_when_released(const kubernetes::Object& volume);
bool is_being_erased(const kubernetes::Object& volume);

// Not thread-safe. The keys that it is given must be in the states that the check reads.
class Checks {
 public:
  // `named` must outlive it.
  Checks(States states, const NamedKeys& named);

  const Ownership& past_ownership() const { return past_; }

  // Whether replacing the live value by the past one takes a lock from its holder, or destroys an
  // object or a volume, directly or through the garbage collector.
  std::optional<Finding> check_replacement(std::string_view key) const;
  // Whether removing the live value does.
  std::optional<Finding> check_removal(std::string_view key) const;
  // Whether the key is that of a Lease, which its holder would take for the present state.
  std::optional<Finding> check_lease(std::string_view key) const;
  // Whether the missing key would put a client back into the queue of a lock or an election.
  std::optional<Finding> check_lock_queue(std::string_view key) const;

  // The following checks are about the state after the writes so far, which this records. Call it
  // in the order of order.h.
  void will_write(std::string_view key) { written_.emplace(key); }
  bool is_written(std::string_view key) const { return written_.contains(key); }
  // Removals come last, but free their addresses for the writes. Call it before those.
  void will_remove(std::string_view key) { removed_.emplace(key); }

  // Whether the past value would harm what is live: fail the lists of its resource, share an
  // address or a disk, erase a volume, or have a live object deleted. No plan writes it then.
  std::optional<Finding> check_harm(std::string_view key) const;
  // Whether the past object lacks its namespace or its definition.
  std::optional<Finding> check_containers(std::string_view key) const;
  // Whether the key is live, and has other owners there.
  bool changes_owners(std::string_view key) const;
  // Whether the garbage collector would delete it, because none of its owners exists.
  std::optional<Finding> check_owners(std::string_view key) const;
  // Whether the past claim would lack its volume. Call it after all writes are recorded.
  std::optional<Finding> check_claim(std::string_view key) const;

  // An owner may be replaced if its dependents are named, on trust that they are replaced too. This
  // finds those that the finished plan leaves to the garbage collector instead. If there are any,
  // it returns true, and the plan must be made again. The checks then protect them.
  bool protect_unwritten_dependents(const Plan& plan);

 private:
  // The parts of check_harm().
  std::optional<Finding> check_api_server_key(std::string_view key) const;
  std::optional<Finding> check_addresses(std::string_view key) const;
  std::optional<Finding> check_volume(std::string_view key) const;
  std::optional<Finding> check_stored_version(std::string_view key) const;
  std::optional<Finding> check_scale_down(std::string_view key) const;
  std::optional<Finding> check_end_of_live_object(std::string_view key) const;

  std::optional<Finding> check_holder(std::string_view key) const;
  const kubernetes::Object& past_object(std::string_view key) const;
  // Null if the key will be absent, or its object is being deleted.
  const Entry* after_writes(std::string_view key) const;
  bool owner_will_exist(std::string_view key, const kubernetes::OwnerReference& owner) const;
  std::optional<Finding> check_own_replacement(std::string_view key) const;
  std::optional<Finding> check_own_removal(std::string_view key) const;
  // What the garbage collector may delete once the live object has ended.
  std::vector<std::string_view> all_dependents(std::string_view key) const;
  // For a write that ends the live object.
  std::optional<Finding> check_dependents(std::string_view key) const;
  bool is_worth_keeping(std::string_view dependent) const;
  bool is_named_for_deletion(std::string_view key) const;
  // Another live object of the same cluster that has this address or disk; "" if there is none.
  std::string_view other_user(std::string_view key, const std::string& resource) const;

  const States states_;
  const NamedKeys& named_;
  const Ownership past_, live_;
  std::multimap<std::string, std::string_view> live_users_;  // of addresses and disks
  std::set<std::string, std::less<>> written_, removed_;
  std::set<std::string_view> unwritten_dependents_;
};

}  // namespace keelson::undo
