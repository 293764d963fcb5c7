#include "raft/core/invariants.h"

namespace keelson::core {

namespace {
bool progress_is_valid(const Raft& raft, const std::vector<MemberId>& ids) {
  for (MemberId id : ids) {
    if (id == raft.config().self) continue;
    const Progress* peer = raft.progress(id);
    if (peer == nullptr || peer->match() >= peer->next()) return false;
    if (peer->match() > raft.log().last().index) return false;
  }
  return true;
}
}  // namespace

const char* violated_invariant(const Raft& raft) {
  const Index last = raft.log().last().index;
  if (raft.log().before().index > raft.applied_index() || raft.applied_index() > raft.commit() ||
      raft.commit() > last || raft.saved_index() > last) {
    return "I1: before <= applied <= commit <= last and saved <= last";
  }
  const MemberId self = raft.config().self;
  const Role role = raft.role();
  const bool is_leader = role == Role::kLeader;
  if (is_leader != (raft.leader() == self) || (is_leader && raft.vote() != self) ||
      (role == Role::kCandidate && raft.vote() != self) ||
      (role != Role::kFollower && !is_leader && raft.leader() != MemberId())) {
    return "I2: the role, the known leader and the vote agree";
  }
  if (is_leader && (!progress_is_valid(raft, raft.members().voters()) ||
                    !progress_is_valid(raft, raft.members().learners()))) {
    return "I3: a leader knows the progress of every other member";
  }
  return nullptr;
}

}  // namespace keelson::core
