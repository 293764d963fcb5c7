#include "backends/native/startup/stored_state.h"

#include <algorithm>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/native/entries/log_members.h"
#include "backends/native/entries/read_roster.h"

namespace keelson::native {

namespace {
constexpr uint64_t kReplayOverhead = 40;  // about what frames add to an entry

std::string number(Index index) {
  return std::to_string(index.value());
}
}  // namespace

absl::StatusOr<StoredState> StoredState::read(const RecoveryParts& parts, const RecoveryPlan& plan,
                                              RecoveryReport& report) {
  KEELSON_CHECK(!plan.from_peer || plan.base == RecoveryPlan::Base::kNewestCheckpoint,
                "a peer vouches only for the checkpoint that it has sent");
  StoredState state(parts, plan);
  if (absl::Status status = state.read_and_check(report); !status.ok())
    return state.explain(std::move(status));
  KEELSON_CHECK(state.log_.last >= std::max(state.checkpoint_index_, state.log_.state.commit),
                "the WAL reaches the checkpoint and the commit index");
  return state;
}

// An error of a check that etcd has too begins with etcd's text, which recovery guides quote.
absl::Status StoredState::read_and_check(RecoveryReport& report) {
  KEELSON_RETURN_IF_ERROR(read_files(report));
  KEELSON_RETURN_IF_ERROR(read_metadata());
  const absl::StatusOr<backends::Roster> roster =
      has_checkpoint() ? read_roster(*checkpoint_) : backends::Roster();
  if (!roster.ok()) return base::with_context(parts_.directory.database(), roster.status());
  KEELSON_RETURN_IF_ERROR(check_member(*roster));
  KEELSON_RETURN_IF_ERROR(check_end_of_wal(report));
  KEELSON_RETURN_IF_ERROR(check_start_of_wal(report));
  return check_history(*roster, report);
}

absl::Status StoredState::read_files(RecoveryReport& report) {
  using MetaPage = bbolt::Reader::State;
  if (plan_.base != RecoveryPlan::Base::kNothing) {
    const bool older = plan_.base == RecoveryPlan::Base::kOlderCheckpoint;
    KEELSON_RETURN_IF_ERROR(
        open_checkpoint(parts_.directory.database(), older ? MetaPage::kOlder : MetaPage::kNewest));
  }
  KEELSON_RETURN_IF_ERROR(read_wal(report));
  // A received snapshot supersedes every base. The WAL is read again, from its index on.
  received_ = find_received();
  if (!received_) return absl::OkStatus();
  KEELSON_RETURN_IF_ERROR(
      open_checkpoint(parts_.directory.received(*received_), MetaPage::kNewest));
  return read_wal(report);
}

// A missing file is no error here: the WAL may make up for it.
absl::Status StoredState::open_checkpoint(const std::string& path, bbolt::Reader::State state) {
  const NativeParts& system = parts_.system;
  if (!system.files.exists(path)) return absl::OkStatus();
  const base::MonotonicTime started = system.clock.now();
  const bool is_database = path == parts_.directory.database();
  std::shared_ptr<base::File> file = is_database ? parts_.directory.database_file() : nullptr;
  if (file == nullptr) {
    KEELSON_ASSIGN_OR_RETURN(file, base::open_to_lock(system.files, path));
  }
  KEELSON_ASSIGN_OR_RETURN(checkpoint_bytes_, file->size());
  auto opened = CheckpointFile::open(std::move(file), state);
  if (!opened.ok()) return base::with_context(path, opened.status());
  checkpoint_ = *std::move(opened);
  KEELSON_RETURN_IF_ERROR(base::with_context(path, checkpoint_->check_buckets()));
  checkpoint_index_ = checkpoint_->index();
  KEELSON_LOG(system.logger, kInfo, "opened backend db", {"path", path},
              {"took", system.clock.now() - started});
  return absl::OkStatus();
}

absl::Status StoredState::read_wal(RecoveryReport& report) {
  absl::Status status =
      wal::recover(parts_.system.files, parts_.directory.log(), checkpoint_index_, log_);
  if (absl::IsDataLoss(status)) report.fault = RecoveryReport::Fault::kWal;
  return status;
}

// After a crash, the WAL may record a received snapshot whose file has not been renamed yet.
std::optional<Index> StoredState::find_received() const {
  std::optional<Index> last;
  for (const wal::SnapshotRecord& snapshot : log_.snapshots) {
    const bool is_superseded = snapshot.index <= checkpoint_index_;
    const bool is_torn = snapshot.index > log_.state.commit;
    if (is_superseded || is_torn) continue;
    if (parts_.system.files.exists(parts_.directory.received(snapshot.index)))
      last = snapshot.index;
  }
  return last;
}

absl::Status StoredState::read_metadata() {
  if (!decode(log_.metadata, metadata_))
    return absl::DataLossError("the write-ahead log's metadata is malformed");
  if (metadata_.member == MemberId())
    return absl::DataLossError("the write-ahead log's metadata has no member ID");
  return absl::OkStatus();
}

// --wal-dir can easily point to the WAL of another member.
absl::Status StoredState::check_member(const backends::Roster& roster) const {
  if (roster.members.empty()) return absl::OkStatus();  // nothing to compare with
  const MemberId self = metadata_.member;
  const bool is_known = roster.members.contains(self) || roster.removed.contains(self);
  if (is_known) return absl::OkStatus();
  return absl::FailedPreconditionError("the database file " + parts_.directory.database() +
                                       " does not belong to member " + base::hex_id(self.value()) +
                                       ", which wrote the write-ahead log in " +
                                       parts_.directory.log() + ": check --data-dir and --wal-dir");
}

// A crash can cut off the last segment too, if it hits while that is closed or extended. So this
// alone is only worth a warning. A crash does not lose the checkpoint as well.
absl::Status StoredState::check_end_of_wal(RecoveryReport& report) const {
  if (!log_.cut_off) return absl::OkStatus();
  const std::string segment = parts_.directory.log() + "/" + log_.segments.back().text();
  const bool lost_checkpoint = !has_checkpoint() && parts_.options.keep_database_current;
  if (lost_checkpoint) {
    report.fault = RecoveryReport::Fault::kPartialCopy;
    return absl::DataLossError(parts_.directory.name() +
                               " looks like a partial copy: it has no usable database file, and " +
                               segment + " is cut off after entry " + number(log_.last) +
                               ". Copy the directory again, replace the member, or restore a "
                               "backup. To accept the loss of "
                               "all later writes instead, run: truncate -s +64M " +
                               segment);
  }
  const bool is_short = log_.last_segment_bytes < parts_.options.segment_bytes;
  if (log_.torn && is_short) {
    KEELSON_LOG(parts_.system.logger, kError,
                "the last WAL segment is too short, and ends within a record; if this directory "
                "was copied, the copy is partial and later writes are missing: copy it again",
                {"path", segment}, {"bytes", log_.last_segment_bytes},
                {"last-index", log_.last.value()});
  }
  return absl::OkStatus();
}

// The WAL must be able to bring the checkpoint up to date.
absl::Status StoredState::check_start_of_wal(RecoveryReport& report) const {
  const std::optional<std::string> obstacle = obstacle_to_replay();
  if (!obstacle) return absl::OkStatus();
  report.fault = RecoveryReport::Fault::kCheckpointTooOld;
  const Index newest_record = last_record(log_.last);
  if (newest_record <= checkpoint_index_)
    return absl::DataLossError("the write-ahead log begins after the database file: " + *obstacle);
  return absl::DataLossError(
      "failed to find database snapshot file (snap: snapshot file doesn't exist): member/snap/db "
      "is missing or older (index " +
      number(checkpoint_index_) + ") than the write-ahead log's snapshot record (index " +
      number(newest_record) + "), and the log cannot make up for that: " + *obstacle);
}

// Why the WAL cannot be replayed on the checkpoint, as the end of a message.
std::optional<std::string> StoredState::obstacle_to_replay() const {
  const Index needed = checkpoint_index_.next();
  const Index first = log_.entries.empty() ? log_.last.next() : log_.entries.front().index;
  if (first > needed) return "entries from index " + number(needed) + " on are missing";
  if (checkpoint_index_ < log_.restored_at)
    return "it lacks the snapshot that this directory was restored from";
  if (is_of_unproven_origin()) return "nothing shows that the file came from this log";

  const bool replaces_whole_file = rebuilds() && checkpoint_index_ == Index();
  if (!replaces_whole_file) return std::nullopt;
  const std::string keyring = parts_.directory.keyring_file();
  const bool is_encrypted = std::ranges::any_of(log_.entries, &wal::EntryPlace::sealed);
  if (is_encrypted && !parts_.system.files.exists(keyring))
    return "it is encrypted, and " + keyring + " is missing";
  if (bytes_after_checkpoint() > plan_.max_replay_bytes)
    return "it is too large to be replayed in memory";
  return std::nullopt;
}

// A checkpoint that is older than the WAL expects may be a file of another history. Index and term
// are no proof: almost any two histories begin with the same terms.
bool StoredState::is_of_unproven_origin() const {
  const bool has_history = checkpoint_index_ != Index();
  const bool is_outdated = checkpoint_index_ < last_record(log_.last);
  const bool needs_proof = has_history && is_outdated && !plan_.from_peer;
  if (!needs_proof) return false;
  const bbolt::Stamp stamp = checkpoint_->pages().layout().stamp;
  const bool is_stamped_by_log = stamp.index == checkpoint_index_.value() &&
                                 std::ranges::count(log_.earlier_crcs, stamp.log_crc) != 0;
  return !is_stamped_by_log;
}

// The WAL must reach the checkpoint, and be of the same history.
absl::Status StoredState::check_history(const backends::Roster& roster, RecoveryReport& report) {
  if (log_.state.commit > log_.last) {
    report.fault = RecoveryReport::Fault::kWal;
    return absl::DataLossError("the write-ahead log ends at index " + number(log_.last) +
                               ", before the commit index " + number(log_.state.commit));
  }
  if (log_.last >= checkpoint_index_) return check_term_at_checkpoint();
  // An etcd follower applies committed entries while it is still writing them to its WAL, so after
  // a kill its database file may be ahead.
  const bool may_be_etcd_follower = !metadata_.ours && roster.members.size() >= 2;
  if (may_be_etcd_follower) {
    restart_after_checkpoint(roster);
    return absl::OkStatus();
  }
  report.fault = RecoveryReport::Fault::kWal;
  return absl::DataLossError(
      "adjusted commit index is ahead of the last WAL entry: the write-ahead log ends at index " +
      number(log_.last) + ", before the database file (index " + number(checkpoint_index_) + ")");
}

absl::Status StoredState::check_term_at_checkpoint() const {
  const size_t covered = position_after(checkpoint_index_);
  if (covered == 0) return absl::OkStatus();  // the WAL begins after the checkpoint's entry
  const wal::EntryPlace& entry = log_.entries[covered - 1];
  KEELSON_CHECK(entry.index == checkpoint_index_, "the WAL has no gap up to the checkpoint");
  // An etcd that began with the log alone has a term in its file only later.
  const bool has_term = checkpoint_->term() != Term();
  if (!has_term || entry.term == checkpoint_->term()) return absl::OkStatus();
  return absl::DataLossError(
      "the database file and the write-ahead log have different histories (index " +
      number(checkpoint_index_) + ")");
}

// Only in memory: the caller writes ahead() to the WAL once it has opened that.
void StoredState::restart_after_checkpoint(const backends::Roster& roster) {
  ahead_ = {checkpoint_index_, checkpoint_->term(), true, conf_state(roster)};
  log_.entries.clear();
  log_.last = checkpoint_index_;
  log_.state.commit = checkpoint_index_;
  if (log_.state.term < checkpoint_->term()) {
    log_.state.term = checkpoint_->term();
    log_.state.vote = MemberId();
  }
}

uint64_t StoredState::bytes_after_checkpoint() const {
  uint64_t out = 0;
  for (size_t i = position_after(checkpoint_index_); i < log_.entries.size(); ++i) {
    out += log_.entries[i].data_size + kReplayOverhead;
  }
  return out;
}

bool StoredState::known_plaintext() const {
  return !metadata_.ours && !parts_.system.files.exists(parts_.directory.keyring_file()) &&
         !encrypted_checkpoint();
}

bool StoredState::rebuilds() const {
  const bool skips_newest = plan_.base != RecoveryPlan::Base::kNewestCheckpoint;
  const bool is_outdated = checkpoint_index_ < last_record(log_.last);
  return skips_newest || is_outdated;
}

bool StoredState::empty() const {
  return log_.state == core::HardState() && checkpoint_index_ == Index();
}

bool StoredState::just_restored() const {
  return log_.restored_at != Index() && log_.last == log_.restored_at;
}

absl::Status StoredState::check_not_removed(const backends::Roster& roster) const {
  if (!roster.removed.contains(metadata_.member)) return absl::OkStatus();
  const NativeOptions& options = parts_.options;
  return absl::FailedPreconditionError(
      "member " + base::hex_id(metadata_.member.value()) +
      " was removed from its cluster: to rejoin, run `etcdctl member add`, and start with an empty "
      "data directory. If the cluster is lost, keep this one and make a new cluster from it: " +
      parts_.directory.migrate_command(
          "--from native:" + options.data_dir +
          (options.wal_dir.empty() ? "" : " --wal-dir " + options.wal_dir)));
}

absl::Status StoredState::explain(absl::Status error) const {
  KEELSON_CHECK(!error.ok(), "only an error is explained");
  if (!has_checkpoint()) return error;
  const absl::Status mismatch = checkpoint_->check_pages();
  if (mismatch.ok()) return error;
  return {mismatch.code(), parts_.directory.database() + ": " + base::error_text(mismatch) + " (" +
                               base::error_text(error) + ")"};
}

// One beyond the commit index is the remains of a torn write.
Index StoredState::last_record(Index at_most) const {
  Index out;
  for (const wal::SnapshotRecord& record : log_.snapshots) {
    if (record.index <= std::min(at_most, log_.state.commit)) out = std::max(out, record.index);
  }
  return out;
}

size_t StoredState::position_after(Index index) const {
  const std::vector<wal::EntryPlace>& places = log_.entries;
  if (places.empty() || places.front().index > index) return 0;
  return std::min<size_t>(places.size(), index.value() - places.front().index.value() + 1);
}

absl::Status StoredState::read_entries(size_t begin, size_t end,
                                       std::vector<core::Entry>& out) const {
  KEELSON_CHECK(end <= log_.entries.size(), "the entries are in the WAL");
  size_t bytes = 0;
  for (size_t i = begin; i < end; ++i) bytes += log_.entries[i].data_size;
  const auto data = std::make_shared<std::string>();
  data->reserve(bytes);
  const LogEncryption& encryption = parts_.encryption;
  std::string decrypted;
  const auto take = [&](const wal::EntryPlace& place, std::string_view stored) {
    KEELSON_RETURN_IF_ERROR(place.sealed ? encryption.decrypt(place, stored, decrypted)
                                         : encryption.check_plaintext(place, stored));
    const std::string_view plain = place.sealed ? std::string_view(decrypted) : stored;
    const size_t at = data->size();
    // A buffer that grew would move, and earlier entries point into it.
    KEELSON_CHECK(at + plain.size() <= bytes, "plaintext is shorter than its envelope");
    data->append(plain);
    out.push_back(
        {place.term, place.index, place.type, std::string_view(*data).substr(at), false, data});
    return absl::OkStatus();
  };
  return wal::read_entries(parts_.system.files, parts_.directory.log(), log_, {begin, end}, take);
}

}  // namespace keelson::native
