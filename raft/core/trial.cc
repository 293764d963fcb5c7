// Trial elections. A leader whose disk has stalled cannot vote, and cannot be elected again. Before
// it gives up the leadership, it has its successor try everything that the election would need:
//
//   1. The successor syncs its disk, as for its own vote.
//   2. It asks the other voters, but not the leader, for a pre-vote. The request has the context of
//      a transfer, so they respond although they have a leader. etcd does that too.
//   3. Each of them syncs its disk, as for a vote, and responds. etcd and earlier releases only
//      finish the writes that they have begun.
//
// A quorum that gets this far can elect the successor and commit without the leader.

#include "raft/core/raft.h"

namespace keelson::core {

bool Raft::run_trial() {
  Follower* follower = std::get_if<Follower>(&role_);
  if (follower == nullptr || leader_ == MemberId()) return false;
  if (!members_.is_voter(config_.self) || !can_campaign()) return false;
  if (!follower->trial) follower->trial.emplace();
  output_.sync = true;
  for (const MemberId voter : members_.voters()) {
    if (voter == config_.self || voter == leader_) continue;
    Message request = make_vote_request(/*pre_vote=*/true, voter, term_, log_.last());
    request.context = kTransferContext;
    send_after_save(std::move(request));
  }
  return true;
}

void Raft::end_trial() {
  if (Follower* follower = std::get_if<Follower>(&role_)) follower->trial.reset();
}

// A rejection counts too. It means that this member's log is shorter than the voter's, and a
// transfer begins by completing that log.
void Raft::record_trial_response(MemberId from) {
  std::optional<std::set<MemberId>>& trial = std::get<Follower>(role_).trial;
  if (trial && from != leader_) trial->insert(from);
}

bool Raft::won_trial() const {
  const Follower* follower = std::get_if<Follower>(&role_);
  if (follower == nullptr || !follower->trial) return false;
  // The leader is a voter too, so a quorum needs a response, which proves this member's own sync.
  const size_t responses = follower->trial->size();
  return responses > 0 && responses + 1 >= members_.quorum();
}

}  // namespace keelson::core
