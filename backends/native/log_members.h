// The members as the log knows them: the changes that it hands out, by the rules that every state
// machine follows.
#pragma once

#include <cstddef>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "backends/checkpoint.h"
#include "backends/log.h"
#include "backends/roster.h"
#include "raft/core/types.h"

namespace keelson::native {

// One committed entry that changes the members.
struct MemberChange {
  core::ConfChange raw;
  model::MembershipChange change;
  bool accepted = false;  // else it leaves everything as it is
};

class LogMembers {
 public:
  explicit LogMembers(size_t max_learners) : max_learners_(max_learners) {}

  // In place of all that is here. "" or what is wrong.
  std::string load(backends::CheckpointReader& checkpoint);
  // Fails if the entry is malformed, or shows that this member has lost track of the voters.
  absl::Status take(const core::Entry& entry, MemberChange& out);

  const backends::Roster& roster() const { return roster_; }
  bool sole_voter(MemberId id) const;

 private:
  const size_t max_learners_;
  backends::Roster roster_;
  std::set<MemberId> over_limit_;  // learners that were rejected because of `max_learners_`
};

core::ConfState conf_state(const backends::Roster& roster);

// A committed entry as the store is given it; `change` is null but for a change of the members.
backends::LogEntry log_entry(const core::Entry& entry, const model::MembershipChange* change);

}  // namespace keelson::native
