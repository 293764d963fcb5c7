#include "backends/native/startup/startup.h"

#include <utility>
#include <vector>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/native/startup/bootstrap.h"

namespace keelson::native {

namespace {
// Whether the flags describe the new cluster that the WAL was created for. If not, the first
// entries come from the leader.
bool should_bootstrap(const Metadata& stored, const Metadata& now) {
  return !stored.joined && !now.joined && now.member == stored.member &&
         now.cluster == stored.cluster;
}

// Replaces the entries after the applied ones, and commits the new ones without a quorum.
absl::Status force_commit(const StartupParts& parts, std::vector<core::Entry> entries,
                          Started& out) {
  KEELSON_CHECK(!entries.empty(), "there is something to commit");
  LogMembers trial = parts.members;
  for (const core::Entry& entry : entries) {
    MemberChange change;
    KEELSON_RETURN_IF_ERROR(trial.apply(entry, change));
    if (!change.accepted)
      return absl::InvalidArgumentError("two members of --initial-cluster have the same peer URL");
  }
  core::RestoredState& raft = out.raft;
  raft.before = {entries.back().index, entries.back().term};
  raft.state.commit = raft.applied = raft.before.index;
  raft.members = core::Members(conf_state(trial.roster()));
  raft.entries.clear();
  if (!out.storage->write(entries, raft.state) || !out.storage->sync())
    return out.storage->failure();
  return deliver_entries(entries, parts.members, parts.listener);
}

// Removes the other members with configuration changes, and discards uncommitted entries.
absl::Status force_new_cluster(const StartupParts& parts, Started& out) {
  const backends::Roster& roster = parts.members.roster();
  std::vector<core::Entry> entries = force_new_cluster_entries(
      roster, out.metadata.member, {out.raft.applied.next(), out.raft.state.term});
  if (entries.empty()) return absl::OkStatus();
  KEELSON_LOG(
      parts.system.logger, kWarn, "forcing a new cluster with this member as its only member",
      {"local-member-id", base::hex_id(out.metadata.member.value())},
      {"removed-members", roster.members.size() - 1}, {"last-index", out.raft.applied.value()});
  return force_commit(parts, std::move(entries), out);
}

absl::StatusOr<std::unique_ptr<WalStorage>> open_wal(const StartupParts& parts, Recovery& recovery,
                                                     std::vector<wal::HeldSegment> held) {
  parts.directory.remove_leftovers();
  KEELSON_RETURN_IF_ERROR(recovery.finish(parts.directory));
  std::unique_ptr<wal::Wal> files;
  KEELSON_RETURN_IF_ERROR(wal::Wal::open(parts.system.files, parts.directory.wal_options(),
                                         recovery.log(), std::move(held), files)
                              .status());
  parts.directory.warn_about_unknown_files();
  auto storage = std::make_unique<WalStorage>(
      std::move(files), recovery.log().state, recovery.recorded(),
      WalStorageParts{parts.options, parts.system, parts.metrics, parts.encryption});
  if (recovery.ahead())
    KEELSON_RETURN_IF_ERROR(storage->restart_after(*recovery.ahead(), recovery.log().state));
  return storage;
}
}  // namespace

absl::StatusOr<Started> start_up(const StartupParts& parts) {
  const BootstrapPlan plan = plan_bootstrap(parts.options, parts.system.digests);
  std::vector<wal::HeldSegment> held;
  KEELSON_RETURN_IF_ERROR(parts.directory.open(encode(plan.metadata)));
  KEELSON_RETURN_IF_ERROR(parts.directory.lock(wal::Wal::Use::kWrite, held));
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<Recovery> recovery, load_state(parts, held));
  Started out;
  out.metadata = recovery->metadata();
  KEELSON_ASSIGN_OR_RETURN(out.storage, open_wal(parts, *recovery, std::move(held)));
  out.checkpoint_index = recovery->checkpoint_index();
  out.checkpoint_bytes = recovery->checkpoint_bytes();
  out.unsaved_bytes = recovery->bytes_after_checkpoint();
  out.needs_checkpoint = !recovery->has_checkpoint() || recovery->rebuilds();
  out.needs_segment = !recovery->log().skipped.ok();
  if (recovery->rebuilds() || recovery->from_peer()) parts.metrics.repairs.add();
  if (recovery->rebuilds() && !recovery->from_peer()) {
    KEELSON_LOG(
        parts.system.logger, kWarn,
        "recovered what the database file had lost from the write-ahead log; check the disk",
        {"checkpoint-index", out.checkpoint_index.value()});
  }
  const bool bootstraps = recovery->empty() && should_bootstrap(out.metadata, plan.metadata);
  if (bootstraps) {
    out.raft.state = {Term(1), MemberId(), Index()};
    KEELSON_RETURN_IF_ERROR(force_commit(parts, bootstrap_entries(plan), out));
  } else {
    KEELSON_RETURN_IF_ERROR(
        recovery->restore(parts.members, parts.options.catchup_entries(), out.raft));
    if (parts.options.force_new_cluster) KEELSON_RETURN_IF_ERROR(force_new_cluster(parts, out));
  }
  KEELSON_LOG(parts.system.logger, kInfo,
              bootstraps ? "starting local member" : "restarting local member",
              {"local-member-id", base::hex_id(out.metadata.member.value())},
              {"cluster-id", base::hex_id(out.metadata.cluster.value())},
              {"commit-index", recovery->log().state.commit.value()});
  return out;
}

}  // namespace keelson::native
