#include "backends/native/replication/handover.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "api/base/bytes.h"
#include "api/base/request_timeout.h"
#include "raft/core/codec.h"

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
             find_better_connected(),
             !successors(voters(), raft.commit().next()).empty()};
  }
  const HandoverRule::Cause cause = rule_.tick(facts);
  if (cause == HandoverRule::Cause::kNone) return;
  if (cause == HandoverRule::Cause::kUnproven) return parts_.node.propose({});
  const bool stalled = cause == HandoverRule::Cause::kDiskStalled;
  const MemberId to = stalled ? next_successor() : facts.better_connected;
  if (to == MemberId()) return;
  (stalled ? parts_.metrics.stall_handovers : parts_.metrics.link_handovers).add();
  KEELSON_LOG(
      parts_.system.logger, kWarn, "handing over the leadership", {"to", base::hex_id(to.value())},
      {"reason", stalled ? "this member's disk has stalled" : "that member reaches more voters"});
  parts_.node.transfer_leadership(to, [](node::TransferResult) {});
}

// The others have applied a committed removal that still waits for this member's disk.
std::vector<VoterFacts> Handover::voters() const {
  const core::Raft& raft = parts_.node.raft();
  MemberId removed;
  if (raft.applied_index() < raft.commit()) {
    const core::Entry& next = raft.log().at(raft.applied_index().next());
    core::ConfChange change;
    if (next.type == core::EntryType::kConfChange && core::decode(next.data, change) &&
        change.type == core::ConfChangeType::kRemoveNode)
      removed = change.node;
  }
  std::vector<VoterFacts> out;
  for (const MemberId id : raft.members().voters()) {
    if (id == removed) continue;
    VoterFacts& voter = out.emplace_back(VoterFacts{id});
    const core::Progress* peer = raft.progress(id);
    if (peer == nullptr) continue;
    if (parts_.network.active_since(id)) voter.match = peer->match();
    voter.hidden = !peer->recently_active() && !none_reaches_more_;
  }
  return out;
}

// They take turns, since one may be unable to campaign. 0 if there is none.
MemberId Handover::next_successor() {
  const Index commit = parts_.node.raft().commit();
  std::vector<MemberId> all = successors(voters(), commit.next());
  if (all.empty()) all = successors(voters(), commit);
  return all.empty() ? MemberId() : all[attempts_++ % all.size()];
}

MemberId Handover::find_better_connected() {
  const size_t own = connected_voters_;
  const core::Raft& raft = parts_.node.raft();
  if (own == raft.members().voters().size()) {
    better_connected_ = 0;
    none_reaches_more_ = false;
    return {};
  }
  const base::MonotonicTime now = parts_.system.clock.now();
  if (now < next_question_ || asking_.exchange(true)) return MemberId(better_connected_);
  next_question_ = now + parts_.options.election_timeout;
  std::vector<std::vector<std::string>> peers;
  for (const auto& [id, member] : parts_.members.roster().members) {
    const core::Progress* peer = raft.progress(id);
    if (!member.is_learner && peer != nullptr && peer->match() >= raft.log().before().index &&
        parts_.network.active_since(id))
      peers.push_back(member.peer_urls);
  }
  parts_.network.ask_about_disks(peers, [this, own](const node::Network::DiskReports& reports) {
    node::DiskReport best{.member = {}, .connected_voters = own};
    for (const auto& report : reports) {
      if (report.ok() && report->connected_voters > best.connected_voters) best = *report;
    }
    better_connected_ = best.member.value();
    none_reaches_more_ = std::ranges::all_of(reports, [own](const auto& report) {
      return report.ok() && report->connected_voters > 0 && report->connected_voters <= own;
    });
    asking_ = false;
  });
  return MemberId(better_connected_);
}

}  // namespace keelson::native
