#include "backends/native/startup/recovery.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/native/entries/read_roster.h"
#include "backends/native/replication/members_snapshot.h"
#include "backends/native/startup/anonymous_writes.h"
#include "backends/native/startup/old_etcd.h"
#include "backends/native/startup/voter_check.h"

namespace keelson::native {

namespace {
// Entries are delivered in batches of about this size.
constexpr size_t kReplayBytes = size_t{1} << 20;
// Limits the applied entries that are reloaded at startup for lagging followers.
constexpr uint64_t kKeptBytes = uint64_t{16} << 20;
}  // namespace

absl::Status install(CheckpointFile& checkpoint, const LogEncryption& encryption,
                     const LoadParts& parts, backends::LogListener& listener, LogMembers& members) {
  DatabaseLoader loader(checkpoint, encryption.keys(), parts);
  absl::Status roster = members.load(checkpoint);
  if (roster.ok()) listener.on_install(loader, false);
  KEELSON_RETURN_IF_ERROR(loader.verify());
  return roster;
}

absl::StatusOr<CheckedState> CheckedState::check_membership(StoredState stored) {
  if (absl::Status status = check_voters(stored); !status.ok())
    return stored.explain(std::move(status));
  return CheckedState(std::move(stored));
}

absl::Status CheckedState::check_voters(const StoredState& stored) {
  if (!stored.has_checkpoint()) return absl::OkStatus();  // the WAL alone defines the members
  CheckpointFile& checkpoint = *stored.checkpoint_;
  const NativeParts& system = stored.parts_.system;
  const std::string wal_dir = stored.parts_.directory.log();
  KEELSON_ASSIGN_OR_RETURN(const backends::Roster roster, read_roster(checkpoint));
  KEELSON_RETURN_IF_ERROR(stored.check_not_removed(roster));
  if (stored.known_plaintext()) {
    KEELSON_RETURN_IF_ERROR(refuse_old_directory(system.files, wal_dir, stored.log(), checkpoint,
                                                 stored.metadata().member));
  }
  KEELSON_ASSIGN_OR_RETURN(const core::ConfState voters,
                           recover_conf_state(system.files, wal_dir, stored.log(), checkpoint));
  return reconcile_voters(voters, checkpoint, system.logger);
}

absl::StatusOr<DeliveredState> DeliveredState::deliver(CheckedState checked,
                                                       const DeliveryTarget& target,
                                                       RecoveryReport& report) {
  DeliveredState state(std::move(checked.stored_));
  KEELSON_RETURN_IF_ERROR(state.deliver_committed(target, report));
  return state;
}

absl::Status DeliveredState::deliver_offline(StoredState stored, const DeliveryTarget& target,
                                             RecoveryReport& report) {
  DeliveredState state(std::move(stored));
  KEELSON_RETURN_IF_ERROR(state.deliver_committed(target, report));
  return state.replay(state.stored_.log().last, target);
}

absl::Status DeliveredState::deliver_committed(const DeliveryTarget& target,
                                               RecoveryReport& report) {
  KEELSON_CHECK(!report.changed_listener, "a listener gets its state once");
  const RecoveryParts& parts = stored_.parts_;
  if (stored_.has_checkpoint()) {
    const std::string path = parts.directory.database();
    const LoadParts load{parts.options, parts.system, path, target.database};
    KEELSON_RETURN_IF_ERROR(base::with_context(
        path,
        install(*stored_.checkpoint_, parts.encryption, load, target.listener, target.members)));
  }
  // Not earlier: a listener keeps nothing of a checkpoint that fails to load.
  report.changed_listener = true;
  if (stored_.has_checkpoint()) KEELSON_RETURN_IF_ERROR(check_anonymous_writes());
  wal::Recovered& log = stored_.log_;
  KEELSON_RETURN_IF_ERROR(replay(log.state.commit, target));
  // Only the committed entries tell who the voters are.
  if (!target.members.sole_voter(stored_.metadata().member)) return absl::OkStatus();
  log.state.commit = log.last;
  return replay(log.last, target);
}

// Release 90ca7ac served with auth enabled only if Keelson had created the WAL.
absl::Status DeliveredState::check_anonymous_writes() const {
  CheckpointFile& checkpoint = *stored_.checkpoint_;
  const std::string path = stored_.parts_.directory.database();
  const bool may_be_of_that_release = stored_.metadata().ours && !stored_.received_;
  const bool needs_evidence =
      may_be_of_that_release &&
      auth_enforcement_unknown(checkpoint, stored_.parts_.system.files, path);
  if (!needs_evidence) return base::with_context(path, checkpoint.failure());

  // The first entry that shows anything decides.
  const size_t end = stored_.log().entries.size();
  for (size_t i = stored_.position_after(stored_.checkpoint_index()); i < end; ++i) {
    std::vector<core::Entry> entry;
    KEELSON_RETURN_IF_ERROR(stored_.read_entries(i, i + 1, entry));
    if (entry[0].type != core::EntryType::kNormal) continue;
    const AuthEvidence found = auth_evidence(entry[0].data);
    if (found == AuthEvidence::kAnonymousWrite)
      return absl::FailedPreconditionError(path + ": " + kAmbiguousWrites);
    if (found != AuthEvidence::kNone) break;
  }
  return absl::OkStatus();
}

// Delivers the entries up to `to` that the listener has not got yet.
absl::Status DeliveredState::replay(Index to, const DeliveryTarget& target) {
  const std::vector<wal::EntryPlace>& places = stored_.log().entries;
  const size_t stop = stored_.position_after(to);
  size_t begin = stored_.position_after(last_delivered_);
  while (begin < stop) {
    KEELSON_CHECK(places[begin].index == last_delivered_.next(), "no entry is skipped or repeated");
    size_t end = begin;
    for (size_t bytes = 0; end < stop && bytes < kReplayBytes; ++end)
      bytes += places[end].data_size;
    std::vector<core::Entry> entries;
    KEELSON_RETURN_IF_ERROR(stored_.read_entries(begin, end, entries));
    KEELSON_RETURN_IF_ERROR(deliver_entries(entries, target.members, target.listener));
    last_delivered_ = entries.back().index;
    begin = end;
  }
  KEELSON_CHECK(last_delivered_ >= to, "the WAL has every entry that is to be delivered");
  return absl::OkStatus();
}

absl::StatusOr<FinishedState> FinishedState::finish(DeliveredState delivered,
                                                    Directory& directory) {
  StoredState& stored = delivered.stored_;
  KEELSON_CHECK(&directory == &stored.parts_.directory, "this is the directory that was read");
  const NativeParts& system = stored.parts_.system;
  if (stored.log().torn)
    KEELSON_LOG(system.logger, kWarn, "repaired WAL", {"path", directory.log()});
  if (!stored.log().skipped.ok()) {
    KEELSON_LOG(system.logger, kWarn,
                "skipped corrupt WAL records that the database file does not need; check the disk",
                {"error", base::error_text(stored.log().skipped)});
  }
  if (stored.received_) {
    KEELSON_RETURN_IF_ERROR(directory.install_database(directory.received(*stored.received_),
                                                       stored.checkpoint_->file()));
  }
  if (stored.ahead()) {
    KEELSON_RETURN_IF_ERROR(
        maybe_write_snap_file(system.files, directory.snapshots(), *stored.checkpoint_));
  }
  return FinishedState(std::move(stored), delivered.last_delivered_);
}

absl::StatusOr<core::RestoredState> FinishedState::raft_state(const LogMembers& members,
                                                              uint64_t catchup_entries) const {
  const std::vector<wal::EntryPlace>& places = stored_.log().entries;
  const bool has_peers = members.roster().members.size() > 1;
  const size_t begin = first_reloaded(has_peers ? catchup_entries : 0);
  core::RestoredState out;
  out.state = hard_state();
  out.members = core::Members(conf_state(members.roster()));
  out.applied = last_delivered_;
  if (begin > 0) {
    out.before = {places[begin - 1].index, places[begin - 1].term};
  } else if (stored_.has_checkpoint()) {
    out.before = {stored_.checkpoint_->index(), stored_.checkpoint_->term()};
  }
  KEELSON_RETURN_IF_ERROR(stored_.read_entries(begin, places.size(), out.entries));
  KEELSON_CHECK(out.before.index.value() + out.entries.size() == stored_.log().last.value(),
                "Raft's log has no gap, and ends where the WAL does");
  return out;
}

// The position of the first entry that Raft keeps in memory.
size_t FinishedState::first_reloaded(uint64_t catchup_entries) const {
  const std::vector<wal::EntryPlace>& places = stored_.log().entries;
  const size_t undelivered = stored_.position_after(last_delivered_);
  if (undelivered == 0) return 0;
  // One delivered entry stays behind: Raft needs the index and term that precede its entries.
  const size_t lowest = undelivered - std::min<uint64_t>(catchup_entries, undelivered - 1);
  size_t begin = undelivered;
  for (uint64_t bytes = 0; begin > lowest && bytes < kKeptBytes; --begin) {
    bytes += places[begin - 1].data_size;
  }
  return begin;
}

// The WAL's hard state may be older than the checkpoint or, after a torn write, than the entries.
core::HardState FinishedState::hard_state() const {
  const wal::Recovered& log = stored_.log();
  core::HardState state = log.state;
  state.commit = std::max(state.commit, last_delivered_);
  const Term last_term = log.entries.empty() ? Term() : log.entries.back().term;
  if (last_term > state.term) {
    state.term = last_term;
    state.vote = MemberId();
  }
  return state;
}

}  // namespace keelson::native
