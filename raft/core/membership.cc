// Changes of the members, and leadership that is handed over.

#include <algorithm>
#include <utility>

#include "raft/core/raft.h"

namespace keelson::core {

namespace {
// A leader whose connection broke has so many ticks to be heard again, at least, and less than
// twice as many. A new connection with TLS takes three round trips, each no longer than a tick.
constexpr uint32_t kReconnectTicks = 5;

// Where a connection breaks, a process has mostly ended: its followers need not wait for a whole
// timeout. Gives the ticks that count as waited for.
uint32_t hurried(uint32_t elapsed, uint32_t timeout, base::Random& random) {
  const auto left = kReconnectTicks + static_cast<uint32_t>(random.below(kReconnectTicks));
  return std::max(elapsed, timeout - std::min(timeout, left));
}

Message timeout_now(MemberId to) {
  Message out;
  out.type = MessageType::kTimeoutNow;
  out.to = to;
  return out;
}
}  // namespace

const Progress* Raft::progress(MemberId member) const {
  const Leader* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr || !leader->peers.contains(member)) return nullptr;
  return &leader->peers.at(member);
}

bool Raft::transferring() const {
  const Leader* leader = std::get_if<Leader>(&role_);
  return leader != nullptr && leader->transferee != MemberId();
}

// Thesis 4.1 lets a change count as soon as it is in the log; etcd's members, and so all here, wait
// until it is applied.
void Raft::change_members(const ConfChange* change) {
  if (change == nullptr) return;
  if (!members_.change(*change)) {
    return fail("the log removes the last voter of the cluster, and nobody could go on");
  }
  Leader* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return;
  const MemberId id = change->node;
  if (!members_.has(id)) {
    leader->peers.erase(id);
    if (leader->transferee == id) leader->transferee = MemberId();
  } else if (id != config_.self && !leader->peers.contains(id)) {
    Progress peer(log_.last().index, config_.flow);
    peer.heard();  // it has until the next check to say something
    leader->peers.emplace(id, std::move(peer));
  }
  count_commit(*leader);  // the quorum may be smaller
  answer_reads(*leader);
}

void Raft::unreachable(MemberId member) {
  Leader* leader = std::get_if<Leader>(&role_);
  if (leader != nullptr && leader->peers.contains(member)) leader->peers.at(member).unreachable();
  if (role() == Role::kFollower && member == leader_)
    elapsed_ = hurried(elapsed_, timeout_, random_);
}

// Thesis 3.10.
bool Raft::transfer(MemberId to) {
  Leader* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr || to == config_.self || !members_.votes(to)) return false;
  if (leader->transferee == to) return true;
  leader->transferee = to;
  elapsed_ = 0;  // from here it has an election timeout
  continue_transfer(*leader);
  return true;
}

void Raft::continue_transfer(Leader& leader) {
  if (leader.transferee == MemberId()) return;
  if (leader.peers.at(leader.transferee).match() != log_.last().index) return;
  send(timeout_now(leader.transferee));
}

// Also when it was removed (thesis 4.2.2): it leads until the others can do without it. If it just
// went, some might wait for the vote of a member that is no more.
MemberId successor(const Raft& raft) {
  std::pair<Index, MemberId> best;
  for (MemberId id : raft.members().voters()) {
    const Progress* peer = raft.progress(id);
    if (peer != nullptr && peer->active()) best = std::max(best, {peer->match(), id});
  }
  return best.second;
}

void Raft::resign() {
  if (role() == Role::kFollower && leader_ == MemberId()) return;
  if (const MemberId next = successor(*this); next != MemberId()) send(timeout_now(next));
  follow(term_, MemberId());
}

void Raft::on_timeout_now(const Message& message) {
  if (message.from == leader_ && role() == Role::kFollower && may_campaign()) {
    stand(Campaign::kTransfer);
  }
}

}  // namespace keelson::core
