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
//
// The request describes neither this member's next term nor its log, which is harmless in a
// pre-vote. A grant echoes the term, so each trial asks for another one. And the log claims to be
// newer than any, because a transfer begins by completing the successor's log.

#include "raft/core/trial.h"

#include "raft/core/raft.h"

namespace keelson::core {

void Trial::record(const Message& response) {
  if (!response.reject && response.term == asked_term_) grants_.insert(response.from);
}

// The leader is a voter too, so a quorum needs a grant, which proves this member's own sync.
bool Trial::is_won(size_t quorum) const {
  return !grants_.empty() && grants_.size() + 1 >= quorum;
}

bool Raft::run_trial() {
  Follower* follower = std::get_if<Follower>(&role_);
  if (follower == nullptr || leader_ == MemberId()) return false;
  if (!members_.is_voter(config_.self) || !can_campaign()) return false;
  // Beyond the next term, so that a late grant cannot pass for one in a real pre-vote.
  if (!follower->trial) follower->trial.emplace(Term(term_.value() + 2 + trials_++));
  output_.sync = true;
  for (const MemberId voter : members_.voters()) {
    if (voter == config_.self || voter == leader_) continue;
    Message request = make_message(MessageType::kPreVote, voter);
    request.term = follower->trial->asked_term();
    request.log_term = term_.next();
    request.context = kTransferContext;
    send_after_save(std::move(request));
  }
  return true;
}

void Raft::end_trial() {
  if (Follower* follower = std::get_if<Follower>(&role_)) follower->trial.reset();
}

bool Raft::won_trial() const {
  const Follower* follower = std::get_if<Follower>(&role_);
  if (follower == nullptr || !follower->trial) return false;
  return follower->trial->is_won(members_.quorum());
}

}  // namespace keelson::core
