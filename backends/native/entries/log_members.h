// The log's copy of the cluster membership. It applies committed configuration changes by the same
// rules as the state machine. Not thread-safe.
#pragma once

#include <cstddef>
#include <set>
#include <span>

#include "absl/status/status.h"
#include "backends/contract/checkpoint.h"
#include "backends/contract/log.h"
#include "backends/contract/roster.h"
#include "raft/core/types.h"

namespace keelson::native {

// A committed configuration change.
struct MemberChange {
  core::ConfChange raw;
  model::MembershipChange change;
  bool accepted = false;  // a rejected change has no effect
};

class LogMembers {
 public:
  explicit LogMembers(size_t max_learners) : max_learners_(max_learners) {}

  // Replaces the membership with the checkpoint's.
  absl::Status load(backends::CheckpointReader& checkpoint);
  void clear() { roster_ = {}; }
  // Applies a committed entry. Fails if it is malformed, or shows that this member has lost track
  // of the voters.
  absl::Status apply(const core::Entry& entry, MemberChange& out);

  const backends::Roster& roster() const { return roster_; }
  bool sole_voter(MemberId id) const;

 private:
  size_t max_learners_;
  backends::Roster roster_;
  std::set<MemberId> over_limit_;  // learners that were rejected because of `max_learners_`
};

core::ConfState conf_state(const backends::Roster& roster);

// Converts a committed entry for the store. `change` is set only for a configuration change.
backends::LogEntry log_entry(const core::Entry& entry, const model::MembershipChange* change);

// Applies committed entries from the WAL to `members`, and delivers them.
absl::Status deliver_entries(std::span<const core::Entry> entries, LogMembers& members,
                             backends::LogListener& listener);

}  // namespace keelson::native
