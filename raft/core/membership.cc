// Configuration changes and leadership transfer.

#include <algorithm>
#include <utility>

#include "raft/core/raft.h"

namespace keelson::core {

namespace {
// After its connection breaks, a leader gets between one and two times this many ticks to
// reconnect. A new TLS connection takes three round trips, each at most one tick.
constexpr uint32_t kReconnectTicks = 5;

// A broken connection usually means that the leader's process has exited, so followers need not
// wait for a full election timeout. Returns the new number of elapsed ticks.
uint32_t fast_forward_election(uint32_t elapsed, uint32_t timeout, base::Random& random) {
  const auto remaining = kReconnectTicks + static_cast<uint32_t>(random.below(kReconnectTicks));
  return std::max(elapsed, timeout - std::min(timeout, remaining));
}
}  // namespace

const Progress* Raft::progress(MemberId member) const {
  const Leader* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr || !leader->peers.contains(member)) return nullptr;
  return &leader->peers.at(member);
}

// In thesis 4.1 a change takes effect once it is in the log. Like etcd, Keelson waits until it is
// applied.
void Raft::apply_conf_change(const ConfChange* change) {
  if (change == nullptr) return;
  if (!members_.apply(*change)) {
    return fail("cannot apply a configuration change that removes the cluster's last voter");
  }
  Leader* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return;
  const MemberId id = change->node;
  if (!members_.contains(id)) {
    leader->peers.erase(id);
    if (leader->transferee == id) leader->transferee = MemberId();
  } else if (id != config_.self && !leader->peers.contains(id)) {
    Progress peer(log_.last().index, config_.flow);
    peer.mark_active();  // give it until the next quorum check to respond
    leader->peers.emplace(id, std::move(peer));
  }
  maybe_commit(*leader);  // the quorum may have shrunk
  release_confirmed_reads(*leader);
}

void Raft::report_unreachable(MemberId member) {
  Leader* leader = std::get_if<Leader>(&role_);
  if (leader != nullptr && leader->peers.contains(member))
    leader->peers.at(member).report_unreachable();
  if (role() == Role::kFollower && member == leader_)
    election_elapsed_ =
        fast_forward_election(election_elapsed_, randomized_election_timeout_, random_);
}

// Thesis 3.10.
bool Raft::transfer_leadership(MemberId to) {
  Leader* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr || to == config_.self || !members_.is_voter(to)) return false;
  if (leader->transferee == to) return true;
  leader->transferee = to;
  election_elapsed_ = 0;  // the transfer gets a full election timeout
  maybe_send_timeout_now(*leader);
  return true;
}

void Raft::maybe_send_timeout_now(Leader& leader) {
  if (leader.transferee == MemberId()) return;
  if (leader.peers.at(leader.transferee).match() != log_.last().index) return;
  send(make_message(MessageType::kTimeoutNow, leader.transferee));
}

// A removed leader also needs a successor (thesis 4.2.2), and leads until there is one. If it
// simply left, other members might wait for the vote of a member that no longer exists.
MemberId successor(const Raft& raft) {
  std::pair<Index, MemberId> best;
  for (MemberId id : raft.members().voters()) {
    const Progress* peer = raft.progress(id);
    if (peer == nullptr || peer->declines_leadership()) continue;
    if (peer->recently_active()) best = std::max(best, {peer->match(), id});
  }
  return best.second;
}

void Raft::step_down() {
  if (role() == Role::kFollower && leader_ == MemberId()) return;
  if (const MemberId next = successor(*this); next != MemberId())
    send(make_message(MessageType::kTimeoutNow, next));
  become_follower(term_, MemberId());
}

void Raft::set_candidacy(Candidacy candidacy) {
  candidacy_ = candidacy;
  if (candidacy == Candidacy::kNever && role() != Role::kFollower) step_down();
}

void Raft::handle_timeout_now(const Message& message) {
  if (message.from == leader_ && role() == Role::kFollower && can_campaign())
    become_candidate(CampaignType::kTransfer);
}

}  // namespace keelson::core
