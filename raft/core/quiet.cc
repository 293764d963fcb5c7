#include "raft/core/quiet.h"

#include <algorithm>

namespace keelson::core {

bool is_quiet_follower(const Raft& raft) {
  if (raft.role() != Role::kFollower || raft.leader() == MemberId()) return false;
  // Otherwise a tick repeats the acknowledgement.
  const bool is_saved =
      raft.saved_index() == raft.log().last().index && raft.saved_state().term == raft.term();
  const bool has_just_heard_leader = raft.election_elapsed() == 0;
  const bool two_ticks_start_no_election = raft.config().election_ticks > 2;
  return is_saved && has_just_heard_leader && two_ticks_start_no_election;
}

bool is_quiet_leader(const Raft& raft) {
  if (raft.role() != Role::kLeader || raft.has_read_or_transfer()) return false;
  if (raft.commit() < raft.log().last().index) return false;
  const auto has_everything = [&raft](MemberId member) {
    const Progress* peer = raft.progress(member);
    return peer == nullptr || peer->has_been_sent(raft.commit());
  };
  return std::ranges::all_of(raft.members().voters(), has_everything) &&
         std::ranges::all_of(raft.members().learners(), has_everything);
}

}  // namespace keelson::core
