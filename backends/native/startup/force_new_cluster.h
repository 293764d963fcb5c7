// What --force-new-cluster makes of a member's log. Pure.
//
// Every entry on the disk is kept and committed, also those after the commit index: the cluster may
// have acknowledged them, and it has told no client that they failed. Configuration changes then
// make this member a voter and remove all others.
#pragma once

#include <cstddef>
#include <vector>

#include "absl/status/statusor.h"
#include "backends/native/entries/log_members.h"
#include "raft/core/raft.h"

namespace keelson::native {

struct ForcedLog {
  // All entries after the applied ones. Empty if the member is alone already.
  std::vector<core::Entry> entries;
  size_t saved = 0;            // this many of the first ones are in the WAL as they are
  size_t removed_members = 0;  // by the new entries
};

// `members` is the membership as of `raft.applied`. FailedPrecondition if the log ends before the
// addition of `self`; otherwise fails as LogMembers::apply() does.
absl::StatusOr<ForcedLog> plan_forced_log(LogMembers members, MemberId self,
                                          const core::RestoredState& raft);

}  // namespace keelson::native
