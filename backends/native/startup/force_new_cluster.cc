#include "backends/native/startup/force_new_cluster.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/status.h"
#include "backends/native/startup/bootstrap.h"

namespace keelson::native {

namespace {
// Applies `entry` to `members`, unless it removes `self`. Returns whether it does that.
absl::StatusOr<bool> apply_unless_own_removal(const core::Entry& entry, MemberId self,
                                              LogMembers& members) {
  if (entry.type == core::EntryType::kNormal) return false;
  LogMembers changed = members;
  MemberChange change;
  KEELSON_RETURN_IF_ERROR(changed.apply(entry, change));
  if (changed.roster().removed.contains(self)) return true;
  members = changed;
  return false;
}
}  // namespace

absl::StatusOr<ForcedLog> plan_forced_log(LogMembers members, MemberId self,
                                          const core::RestoredState& raft) {
  ForcedLog out;
  std::optional<size_t> first_replaced;
  for (const core::Entry& entry : raft.entries) {
    if (entry.index <= raft.applied) continue;
    KEELSON_ASSIGN_OR_RETURN(const bool own_removal,
                             apply_unless_own_removal(entry, self, members));
    if (own_removal) {
      // It would leave no member. An empty entry keeps the place of the writes after it.
      first_replaced = first_replaced.value_or(out.entries.size());
      out.entries.push_back({entry.term, entry.index, core::EntryType::kNormal, {}});
    } else {
      out.entries.push_back(entry);
    }
  }
  out.saved = first_replaced.value_or(out.entries.size());

  const backends::Roster& roster = members.roster();
  // A member that is about to join has no log to force.
  if (roster.members.empty()) return ForcedLog();
  if (!roster.members.contains(self)) {
    return absl::FailedPreconditionError(
        "--force-new-cluster cannot be used on member " + base::hex_id(self.value()) +
        ", which had not yet caught up with its cluster: use another member or a backup");
  }
  const Index next(raft.applied.value() + out.entries.size() + 1);
  for (core::Entry& entry : force_new_cluster_entries(roster, self, {next, raft.state.term}))
    out.entries.push_back(std::move(entry));
  out.removed_members = roster.members.size() - 1;
  return out;
}

}  // namespace keelson::native
