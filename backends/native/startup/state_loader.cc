#include "backends/native/startup/state_loader.h"

#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/base/status.h"
#include "backends/native/entries/read_roster.h"
#include "backends/native/repair/known_peers.h"
#include "backends/native/repair/startup_repair.h"

namespace keelson::native {

namespace {
using Base = RecoveryPlan::Base;

// What a second look shows of a database file that could not be loaded.
struct FileReport {
  bool intact = false;
  Index index;                             // 0 if that cannot be read
  std::optional<backends::Roster> roster;  // likewise
  Index stamped;  // this member's WAL had that entry, if the file is its own
};

FileReport examine(const std::shared_ptr<base::File>& handle) {
  FileReport out;
  if (handle == nullptr) return out;
  out.index = out.stamped = Index(bbolt::Reader::newest_stamp(*handle).index);
  const auto pages = bbolt::Reader::open(*handle);
  out.intact = pages.ok() && (*pages)->check().ok();
  const auto opened = CheckpointFile::open(handle);
  if (!opened.ok()) {
    out.intact = out.intact && absl::IsFailedPrecondition(opened.status());
    return out;
  }
  CheckpointFile& file = **opened;
  out.index = file.index();
  if (absl::StatusOr<backends::Roster> roster = read_roster(file); roster.ok())
    out.roster = *std::move(roster);
  // etcd's file has no checksum.
  for (int i = 0; i < backends::kBucketCount && !file.pages().layout().sum; ++i)
    file.rows(static_cast<backends::Bucket>(i), [](auto, auto) { return true; });
  out.intact = out.intact && file.check_buckets().ok() && file.failure().ok();
  return out;
}

absl::Status with_advice(const absl::Status& error, const std::string& advice) {
  return {error.code(), base::error_text(error) + "; " + advice};
}

class StateLoader {
 public:
  StateLoader(const StartupParts& parts, std::vector<wal::HeldSegment>& held)
      : parts_(parts), held_(held), empty_(parts.database) {}

  absl::Status run();
  // REQUIRES: run() has succeeded.
  DeliveredState release() { return *std::move(delivered_); }

 private:
  absl::Status load(Base base);
  absl::Status start_encryption(Base base, const StoredState& stored);
  // Whether no other copy can follow the last load().
  bool is_final() const;
  absl::Status load_other_copy(const absl::Status& error);
  absl::Status fetch_from_peer();

  const StartupParts& parts_;
  std::vector<wal::HeldSegment>& held_;
  const std::shared_ptr<Database> empty_;
  RecoveryReport report_;  // of the last load()
  std::optional<DeliveredState> delivered_;
  FileReport file_;
  bool fetched_ = false;
  // Without a checkpoint, all values stay in memory. A peer is then the safer way.
  bool prefers_peer_ = !known_peers(parts_.system.files, parts_.directory, parts_.options).empty();
};

bool StateLoader::is_final() const {
  // A peer could send the state, but not the votes and acknowledgements that the WAL has lost.
  if (report_.fault == RecoveryReport::Fault::kPartialCopy) return true;
  return report_.changed_listener || !parts_.listener.refusal().ok();
}

absl::Status StateLoader::run() {
  absl::Status error = load(Base::kNewestCheckpoint);
  if (error.ok() || is_final()) return error;
  const RecoveryReport::Fault fault = report_.fault;
  file_ = examine(parts_.directory.database_file());
  const bool missing = parts_.directory.database_file() == nullptr;
  if (fault == RecoveryReport::Fault::kCheckpointTooOld ||
      (!file_.intact && (!missing || absl::IsDataLoss(error)))) {
    return load_other_copy(error);
  }
  if (fault != RecoveryReport::Fault::kWal) return error;
  return with_advice(
      error, absl::StrCat("the database file is intact up to entry ", file_.index.value(), "; ",
                          parts_.directory.advice_without_wal()));
}

absl::Status StateLoader::load_other_copy(const absl::Status& error) {
  KEELSON_LOG(parts_.system.logger, kWarn, "cannot use the database file; trying the other copies",
              {"error", base::error_text(error)}, {"advice", "check the disk"});
  absl::Status status;
  for (const Base base : {Base::kOlderCheckpoint, Base::kNothing}) {
    status = load(base);
    if (status.ok() || is_final()) return status;
  }
  const absl::Status fetched = fetch_from_peer();
  if (fetched.ok()) return load(Base::kNewestCheckpoint);
  if (std::exchange(prefers_peer_, false) && !held_.empty()) {
    status = load(Base::kNothing);
    if (status.ok() || is_final()) return status;
  }
  const std::string restore = "restore the newest backup or snapshot (see recovery.md)";
  if (absl::IsNotFound(fetched))
    return with_advice(error, "no other copy is whole and no peer is known, so " + restore);
  return with_advice(error, "the repair failed: " + base::error_text(fetched) +
                                "; start the other members and then this one, or replace it. Only "
                                "if they are all lost, " +
                                restore);
}

// If the state cannot be served, the directory is left unchanged.
absl::Status StateLoader::load(Base base) {
  parts_.members.clear();
  report_ = {};
  const RecoveryParts recovery{parts_.directory, parts_.options, parts_.system, parts_.encryption};
  const RecoveryPlan plan{
      .base = base,
      .from_peer = fetched_,
      .max_replay_bytes = prefers_peer_ ? parts_.options.max_replay_bytes : UINT64_MAX};
  KEELSON_ASSIGN_OR_RETURN(StoredState stored, StoredState::read(recovery, plan, report_));
  if (base != Base::kNewestCheckpoint && stored.log().last < file_.index)
    return stored.explain(
        absl::DataLossError("the write-ahead log ends before the damaged checkpoint"));
  parts_.database = stored.has_checkpoint() ? parts_.make_database() : empty_;
  KEELSON_ASSIGN_OR_RETURN(CheckedState checked, CheckedState::check_membership(std::move(stored)));

  // Starting the encryption may write a keyring, so it waits for the delivery where it can.
  const bool plain = checked.stored().known_plaintext();
  if (!plain) {
    const absl::Status started = start_encryption(base, checked.stored());
    if (!started.ok()) return checked.stored().explain(started);
  }
  const DeliveryTarget target{parts_.listener, parts_.members, *parts_.database};
  KEELSON_ASSIGN_OR_RETURN(DeliveredState delivered,
                           DeliveredState::deliver(std::move(checked), target, report_));
  KEELSON_RETURN_IF_ERROR(parts_.listener.refusal());
  if (plain) KEELSON_RETURN_IF_ERROR(start_encryption(base, delivered.stored()));
  delivered_.emplace(std::move(delivered));
  return absl::OkStatus();
}

absl::Status StateLoader::start_encryption(Base base, const StoredState& stored) {
  const bool needs_file = base == Base::kNewestCheckpoint || stored.encrypted_checkpoint();
  return needs_file ? parts_.encryption.start(/*read_only=*/false)
                    : parts_.encryption.start_for_repair();
}

// NotFound if there is no peer to ask.
absl::Status StateLoader::fetch_from_peer() {
  parts_.database = empty_;  // the repair may need the space of the file
  StartupRepair repair(parts_.options, parts_.system, parts_.directory, held_);
  KEELSON_RETURN_IF_ERROR(repair.prepare(file_.roster, file_.stamped));
  KEELSON_LOG(parts_.system.logger, kWarn,
              "the database file is damaged; repairing it from a peer");
  KEELSON_RETURN_IF_ERROR(parts_.encryption.start_for_repair());
  node::Network* network = parts_.connect({repair.metadata().cluster, repair.metadata().member});
  if (network == nullptr) return absl::UnavailableError("the peer transport is not running");
  const absl::Status status = repair.run(parts_.fetch, *network);
  if (!status.ok()) return absl::UnavailableError(base::error_text(status));
  fetched_ = true;
  return absl::OkStatus();
}
}  // namespace

absl::StatusOr<DeliveredState> load_state(const StartupParts& parts,
                                          std::vector<wal::HeldSegment>& held) {
  StateLoader loader(parts, held);
  KEELSON_RETURN_IF_ERROR(loader.run());
  return loader.release();
}

}  // namespace keelson::native
