#include "backends/native/replication/handover.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "api/base/bytes.h"
#include "api/base/request_timeout.h"
#include "api/base/waiter.h"

namespace keelson::native {

Handover::Handover(const HandoverParts& parts)
    : parts_(parts),
      rule_(parts.node.raft().config().election_ticks,
            static_cast<uint64_t>(base::request_timeout(parts.options.election_timeout) /
                                  parts.options.heartbeat)) {}

void Handover::step() {
  next_tick_ = parts_.node.next_wakeup();
  const core::Raft& raft = parts_.node.raft();
  connected_voters_ =
      static_cast<size_t>(std::ranges::count_if(raft.members().voters(), [&](MemberId id) {
        const core::Progress* peer = raft.progress(id);
        return id == raft.config().self || parts_.network.active_since(id) ||
               (peer != nullptr && peer->recently_active());
      }));
  LeaderFacts facts;
  if (raft.role() == core::Role::kLeader) {
    facts = {raft.saved_index(),
             raft.commit(),
             raft.log().last().index,
             parts_.queue.busy_since(),
             parts_.node.clients_wait_for_disk(),
             find_better_connected()};
  }
  const HandoverRule::Cause cause = rule_.tick(facts);
  if (cause == HandoverRule::Cause::kNone) return;
  if (cause == HandoverRule::Cause::kUnproven) return parts_.node.propose({});
  const bool stalled = cause == HandoverRule::Cause::kDiskStalled;
  const MemberId to = stalled ? next_current_voter() : facts.better_connected;
  if (to == MemberId()) return;
  (stalled ? parts_.metrics.stall_handovers : parts_.metrics.link_handovers).add();
  KEELSON_LOG(
      parts_.system.logger, kWarn, "handing over the leadership", {"to", base::hex_id(to.value())},
      {"reason", stalled ? "this member's disk has stalled" : "that member reaches more voters"});
  parts_.node.transfer_leadership(to, [](node::TransferResult) {});
}

// They take turns, since one may be unable to campaign. 0 if the others are no quorum.
MemberId Handover::next_current_voter() {
  const core::Raft& raft = parts_.node.raft();
  std::vector<MemberId> current;
  for (const MemberId id : raft.members().voters()) {
    const core::Progress* peer = raft.progress(id);
    if (peer != nullptr && peer->match() >= raft.commit() && parts_.network.active_since(id))
      current.push_back(id);
  }
  return current.size() < raft.members().quorum() ? MemberId()
                                                  : current[attempts_++ % current.size()];
}

MemberId Handover::find_better_connected() {
  const size_t own = connected_voters_;
  const core::Raft& raft = parts_.node.raft();
  if (own == raft.members().voters().size()) {
    better_connected_ = 0;
    return {};
  }
  const base::MonotonicTime now = parts_.system.clock.now();
  if (now < next_question_ || asking_.exchange(true)) return MemberId(better_connected_);
  next_question_ = now + parts_.options.election_timeout;
  std::vector<const model::Member*> peers;
  for (const auto& [id, member] : parts_.members.roster().members) {
    const core::Progress* peer = raft.progress(id);
    if (!member.is_learner && peer != nullptr && peer->match() >= raft.log().before().index &&
        parts_.network.active_since(id))
      peers.push_back(&member);
  }
  using Report = absl::StatusOr<node::DiskReport>;
  auto each = base::gather<Report>(peers.size(), [this, own](const std::vector<Report>& reports) {
    node::DiskReport best{.member = {}, .connected_voters = own};
    for (const Report& report : reports) {
      if (report.ok() && report->connected_voters > best.connected_voters) best = *report;
    }
    better_connected_ = best.member.value();
    asking_ = false;
  });
  for (size_t i = 0; i < peers.size(); ++i)
    parts_.network.ask_about_disk(peers[i]->peer_urls, std::move(each[i]));
  return MemberId(better_connected_);
}

}  // namespace keelson::native
