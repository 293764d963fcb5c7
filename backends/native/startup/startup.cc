#include "backends/native/startup/startup.h"

#include <span>
#include <utility>
#include <vector>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/native/startup/bootstrap.h"
#include "backends/native/startup/force_new_cluster.h"
#include "backends/native/startup/marks.h"

namespace keelson::native {

namespace {
// Whether the flags describe the new cluster that the WAL was created for. If not, the first
// entries come from the leader.
bool should_bootstrap(const Metadata& stored, const Metadata& now) {
  return !stored.joined && !now.joined && now.member == stored.member &&
         now.cluster == stored.cluster;
}

core::Position last_position(const core::RestoredState& raft) {
  if (raft.entries.empty()) return raft.before;
  return {raft.entries.back().index, raft.entries.back().term};
}

// Commits `entries`, which follow the applied ones, without a quorum. The first `saved` of them are
// in the WAL already.
absl::Status force_commit(const StartupParts& parts, std::span<const core::Entry> entries,
                          size_t saved, Started& out) {
  KEELSON_CHECK(!entries.empty(), "there is something to commit");
  core::RestoredState& raft = out.raft;
  raft.before = {entries.back().index, entries.back().term};
  raft.state.commit = raft.applied = raft.before.index;
  raft.entries.clear();
  // A copy, because the storage encrypts in place.
  std::vector<core::Entry> unsaved(entries.begin() + static_cast<ptrdiff_t>(saved), entries.end());
  KEELSON_RETURN_IF_ERROR(out.storage->write(unsaved, raft.state));
  KEELSON_RETURN_IF_ERROR(out.storage->sync());
  KEELSON_RETURN_IF_ERROR(deliver_entries(entries, parts.members, parts.listener));
  raft.members = core::Members(conf_state(parts.members.roster()));
  return absl::OkStatus();
}

absl::Status bootstrap(const StartupParts& parts, const BootstrapPlan& plan, Started& out) {
  const std::vector<core::Entry> entries = bootstrap_entries(plan);
  LogMembers trial = parts.members;
  for (const core::Entry& entry : entries) {
    MemberChange change;
    KEELSON_RETURN_IF_ERROR(trial.apply(entry, change));
    if (!change.accepted)
      return absl::InvalidArgumentError("two members of --initial-cluster have the same peer URL");
  }
  out.raft.state = {Term(1), MemberId(), Index()};
  return force_commit(parts, entries, /*saved=*/0, out);
}

// Whether --force-new-cluster may be used on the state that has been delivered.
absl::Status check_force(const StartupParts& parts, const StoredState& stored) {
  const backends::Roster& roster = parts.members.roster();
  KEELSON_RETURN_IF_ERROR(stored.check_not_removed(roster));
  if (!parts.system.check_force) return absl::OkStatus();
  const Metadata& metadata = stored.metadata();
  return parts.system.check_force({metadata.cluster, metadata.member}, roster);
}

absl::Status force_new_cluster(const StartupParts& parts, Started& out) {
  const MemberId self = out.metadata.member;
  KEELSON_ASSIGN_OR_RETURN(const ForcedLog forced, plan_forced_log(parts.members, self, out.raft));
  if (forced.entries.empty()) return absl::OkStatus();
  KEELSON_LOG(
      parts.system.logger, kWarn, "forcing a new cluster with this member as its only member",
      {"local-member-id", base::hex_id(self.value())}, {"removed-members", forced.removed_members},
      {"last-index", last_position(out.raft).index.value()});
  return force_commit(parts, forced.entries, forced.saved, out);
}

// Comes before Raft, whose first entry hides that the directory was just restored.
absl::Status mark_if_just_restored(const StartupParts& parts, const StoredState& stored) {
  const bool has_peers = parts.members.roster().members.size() > 1;
  if (!has_peers || !stored.just_restored()) return absl::OkStatus();
  return set_mark(parts.system.files, parts.options.data_dir, kRestoreMark);
}

// The mark only makes a later start more careful, so a full disk need not stop this one.
void update_force_mark(const StartupParts& parts) {
  const auto update = parts.options.force_new_cluster ? set_mark : remove_mark;
  const absl::Status status = update(parts.system.files, parts.options.data_dir, kForceMark);
  if (status.ok()) return;
  KEELSON_LOG(parts.system.logger, kWarn, "failed to record the use of --force-new-cluster",
              {"error", base::error_text(status)});
}

absl::StatusOr<std::unique_ptr<WalStorage>> open_wal(const StartupParts& parts,
                                                     const FinishedState& finished,
                                                     std::vector<wal::HeldSegment> held) {
  const StoredState& stored = finished.stored();
  std::unique_ptr<wal::Wal> files;
  KEELSON_RETURN_IF_ERROR(wal::Wal::open(parts.system.files, parts.directory.wal_options(),
                                         stored.log(), std::move(held), files));
  parts.directory.warn_about_unknown_files();
  auto storage = std::make_unique<WalStorage>(
      std::move(files), stored.log().state, stored.recorded(),
      WalStorageParts{parts.options, parts.system, parts.metrics, parts.encryption});
  if (stored.ahead())
    KEELSON_RETURN_IF_ERROR(storage->restart_after(*stored.ahead(), stored.log().state));
  return storage;
}
}  // namespace

absl::StatusOr<Started> start_up(const StartupParts& parts) {
  const BootstrapPlan plan = plan_bootstrap(parts.options, parts.system.digests);
  std::vector<wal::HeldSegment> held;
  KEELSON_RETURN_IF_ERROR(parts.directory.open(encode(plan.metadata)));
  KEELSON_RETURN_IF_ERROR(parts.directory.lock(wal::Wal::Use::kWrite, held));
  KEELSON_ASSIGN_OR_RETURN(DeliveredState delivered, load_state(parts, held));
  if (parts.options.force_new_cluster)
    KEELSON_RETURN_IF_ERROR(check_force(parts, delivered.stored()));
  parts.directory.remove_leftovers();
  KEELSON_ASSIGN_OR_RETURN(const FinishedState finished,
                           FinishedState::finish(std::move(delivered), parts.directory));
  const StoredState& stored = finished.stored();
  Started out;
  out.metadata = stored.metadata();
  KEELSON_ASSIGN_OR_RETURN(out.storage, open_wal(parts, finished, std::move(held)));
  out.checkpoint_index = stored.checkpoint_index();
  out.checkpoint_bytes = stored.checkpoint_bytes();
  out.unsaved_bytes = stored.bytes_after_checkpoint();
  out.needs_checkpoint = !stored.has_checkpoint() || stored.rebuilds();
  out.needs_segment = !stored.log().skipped.ok();
  if (stored.rebuilds() || stored.from_peer()) parts.metrics.repairs.add();
  if (stored.rebuilds() && !stored.from_peer()) {
    KEELSON_LOG(
        parts.system.logger, kWarn,
        "recovered what the database file had lost from the write-ahead log; check the disk",
        {"checkpoint-index", out.checkpoint_index.value()});
  }
  const bool bootstraps = stored.empty() && should_bootstrap(out.metadata, plan.metadata);
  if (bootstraps) {
    KEELSON_RETURN_IF_ERROR(bootstrap(parts, plan, out));
  } else {
    KEELSON_ASSIGN_OR_RETURN(out.raft,
                             finished.raft_state(parts.members, parts.options.catchup_entries()));
    if (parts.options.force_new_cluster) KEELSON_RETURN_IF_ERROR(force_new_cluster(parts, out));
    KEELSON_RETURN_IF_ERROR(mark_if_just_restored(parts, stored));
  }
  update_force_mark(parts);
  // After a loss of the quorum, operators choose the survivor by the end of its log.
  const core::Position last = last_position(out.raft);
  KEELSON_LOG(parts.system.logger, kInfo,
              bootstraps ? "starting local member" : "restarting local member",
              {"local-member-id", base::hex_id(out.metadata.member.value())},
              {"cluster-id", base::hex_id(out.metadata.cluster.value())},
              {"commit-index", stored.log().state.commit.value()},
              {"last-log-term", last.term.value()}, {"last-log-index", last.index.value()});
  return out;
}

}  // namespace keelson::native
