// NativeLog's part in a repair, its own or a peer's, and what it reports of its disk.

#include <utility>

#include "api/base/bytes.h"
#include "backends/native/native_log.h"
#include "backends/native/replication/sent_snapshot.h"

namespace keelson::native {

void NativeLog::make_repair() {
  const auto install = [this](const core::Snapshot& snapshot, LogMembers& members) {
    // The state's entries must be committed in the WAL before its file replaces the old one.
    wal_->flush_hard_state(true);
    return storage_->sync().ok() ? load_snapshot(snapshot, members) : storage_->failure();
  };
  repair_ = std::make_unique<Repair>(RepairParts{
      parts_, metrics_, directory_, encryption_, *database_writer_, receiver_.fetch(), *node_,
      network_.get(), members_, *listener_, install, [this] { report_leadership(); }});
}

void NativeLog::step_repair() {
  if (!running_ || storage_->failed()) return;
  const absl::Status status = repair_->step(Index(applied_));
  if (status.ok()) return;
  node_->stop();
  on_fatal_error("cannot repair the database file: " + base::error_text(status));
}

void NativeLog::report_damage(const backends::ValueStore& values) {
  if (!running_ || &values != values_) return;  // a state that has been replaced already
  repair_->report_damage(/*alone=*/alone_since_ != UINT64_MAX);
  inbox_.run([] {});
}

backends::Damage NativeLog::damage() const {
  return running_ ? repair_->damage() : backends::Damage::kNone;
}

void NativeLog::report_leadership() {
  const MemberId leader = paused() ? MemberId() : MemberId(leader_);
  listener_->on_leadership({leader, leader == metadata_.member, Term(term_)});
}

absl::Status NativeLog::send_state(MemberId to, Index at_least) {
  if (to == metadata_.member || !members_.roster().members.contains(to))
    return absl::NotFoundError("the requester is not a member of this cluster");
  if (!disk_report().intact) return absl::UnavailableError("this member is damaged too");
  std::shared_ptr<const backends::CheckpointSource> source;
  if (Index(applied_) >= at_least) source = listener_->checkpoint();
  if (source == nullptr || source->index() < at_least)
    return absl::UnavailableError("this member's state is not ready yet");
  KEELSON_LOG(parts_.logger, kInfo, "sending a snapshot to repair a member",
              {"to", base::hex_id(to.value())}, {"index", source->index().value()});
  core::Message message = core::make_message(core::MessageType::kSnapshot, to);
  message.from = metadata_.member;
  message.context = node::kRepairContext;
  network_->send_snapshot(sent_snapshot(std::move(message), std::move(source), parts_.logger));
  return absl::OkStatus();
}

node::DiskReport NativeLog::disk_report() const {
  if (!running_) return {};
  const bool blocked = disk_full_ || disk_stalled();
  const bool can_lead = handover_ != nullptr && !repair_->active() && !blocked;
  return {.member = metadata_.member,
          .intact = !repair_->active(),
          .has_spare_room = disk_.has_spare_room(),
          .leads = MemberId(leader_) == metadata_.member,
          .connected_voters = can_lead ? handover_->connected_voters() : 0,
          .blocked = blocked};
}

backends::DiskSpace NativeLog::disk_space() const {
  if (!running_) return backends::DiskSpace::kEnough;
  const backends::DiskSpace own = disk_.space();
  return alone_since_ != UINT64_MAX ? own : quorum_space_.for_cluster(own);
}

}  // namespace keelson::native
