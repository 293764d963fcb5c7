#include "backends/native/replica/leadership.h"

#include <string>
#include <utility>

#include "api/base/bytes.h"

namespace keelson::native {

namespace {

model::Error error_of(node::TransferResult result) {
  switch (result) {
    case node::TransferResult::kDone:
      return model::Error::kNone;
    case node::TransferResult::kNotLeader:
      return model::Error::kNotLeader;
    case node::TransferResult::kNotVoter:
      return model::Error::kBadLeaderTransferee;
    case node::TransferResult::kTimeout:
      break;
  }
  return model::Error::kTimeout;
}

std::string change_of_leader(MemberId before, MemberId leader) {
  if (before == MemberId()) return "elected leader " + base::hex_id(leader.value());
  if (leader == MemberId()) return "lost leader " + base::hex_id(before.value());
  return "changed leader from " + base::hex_id(before.value()) + " to " +
         base::hex_id(leader.value());
}

}  // namespace

void log_leadership(const ReplicaParts& parts, MemberId before, MemberId leader, Term term) {
  const std::string self = base::hex_id(parts.self.value());
  const std::string at_term = " at term " + std::to_string(term.value());
  if (leader == parts.self) {
    KEELSON_LOG(parts.system.logger, kInfo, self + " became leader" + at_term);
  }
  if (leader != before) {
    KEELSON_LOG(parts.system.logger, kInfo,
                "raft.node: " + self + " " + change_of_leader(before, leader) + at_term);
  }
}

Leadership::Leadership(const ReplicaParts& parts, const LogMembers& members, const Peers& peers,
                       node::Node& node, node::Inbox& inbox)
    : parts_(parts), members_(members), peers_(peers), node_(node) {
  if (peers.network() == nullptr) return;
  handover_.emplace(HandoverParts{parts.options, parts.system, parts.metrics, members, parts.wal,
                                  node, *peers.network(), inbox});
}

void Leadership::move_to(MemberId to, base::Done<model::Error> done) {
  node_.transfer_leadership(to, [done = std::move(done)](node::TransferResult result) mutable {
    std::move(done)(error_of(result));
  });
}

void Leadership::step_down(base::Done<model::Error> done) {
  stepping_down_.push_back(std::move(done));
  // Without a successor it stays. A transfer to itself reports whether it leads at all.
  const MemberId next = successor();
  move_to(next == MemberId() ? parts_.self : next,
          [this](model::Error error) { finish_step_down(error); });
}

// A member whose disk has stalled could not vote, so its successor has to do without it.
MemberId Leadership::successor() const {
  if (handover_ && handover_->rule().disk_has_stalled()) return handover_->rule().successor();
  return peers_.electable_successor(node_.raft());
}

void Leadership::finish_step_down(model::Error error) {
  for (auto& done : std::exchange(stepping_down_, {})) std::move(done)(error);
}

void Leadership::add_work(node::Inputs& inputs) {
  if (handover_ && handover_->due()) inputs.tasks.emplace_back([this] { handover_->step(); });
}

void Leadership::after_turn() {
  report_late_heartbeat();
  if (stepping_down_.empty()) return;
  // When a whole cluster stops, the quorum may go away during the transfer.
  if (peers_.electable_successor(node_.raft()) == MemberId())
    finish_step_down(model::Error::kNoLeader);
}

// A leader sends heartbeats on every tick. As in etcd, they are late after two intervals.
void Leadership::report_late_heartbeat() {
  const size_t members = members_.roster().members.size();
  const bool leads_others = members > 1 && node_.leads();
  const std::optional<base::MonotonicTime> previous =
      std::exchange(heartbeat_due_, leads_others ? node_.next_tick() : std::nullopt);
  if (!previous || !heartbeat_due_) return;
  const base::Duration gap = *heartbeat_due_ - *previous;
  const base::Duration expected = 2 * parts_.options.heartbeat;
  if (gap <= expected) return;
  parts_.metrics.late_heartbeats.add(members - 1);
  KEELSON_LOG(parts_.system.logger, kWarn,
              "leader failed to send out heartbeat on time; took too long, leader is overloaded "
              "likely from slow disk",
              {"heartbeat-interval", parts_.options.heartbeat}, {"expected-duration", expected},
              {"exceeded-duration", gap - expected});
}

}  // namespace keelson::native
