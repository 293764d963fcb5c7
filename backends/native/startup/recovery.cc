#include "backends/native/startup/recovery.h"

#include <algorithm>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/native/entries/read_roster.h"
#include "backends/native/replication/members_snapshot.h"
#include "backends/native/startup/anonymous_writes.h"
#include "backends/native/startup/old_etcd.h"
#include "backends/native/startup/voter_check.h"

namespace keelson::native {

namespace {
constexpr size_t kReplayBytes = size_t{1} << 20;
constexpr uint64_t kReplayOverhead = 40;  // about what frames add to an entry
// Limits the applied entries that are reloaded at startup for lagging followers.
constexpr uint64_t kKeptBytes = uint64_t{16} << 20;

std::string number(Index index) {
  return std::to_string(index.value());
}

}  // namespace

absl::Status Recovery::read(Base base, uint64_t max_replay_bytes) {
  base_ = base;
  KEELSON_RETURN_IF_ERROR(read_parts(directory_.database()));
  KEELSON_RETURN_IF_ERROR(find_received());
  KEELSON_RETURN_IF_ERROR(check_identity());
  const absl::StatusOr<backends::Roster> roster =
      checkpoint_ ? read_roster(*checkpoint_) : backends::Roster();
  if (!roster.ok()) return base::with_context(directory_.database(), roster.status());
  KEELSON_RETURN_IF_ERROR(check_member(*roster));
  KEELSON_RETURN_IF_ERROR(check_end_of_wal());
  if (absl::Status status = check_start_of_wal(max_replay_bytes); !status.ok()) {
    fault_ = Fault::kCheckpointTooOld;
    return status;
  }
  return check_history(*roster);
}

absl::Status Recovery::check_membership() {
  KEELSON_CHECK(metadata_.member != MemberId() && !delivered_, "after read(), before deliver()");
  if (checkpoint_ == nullptr) return absl::OkStatus();
  KEELSON_ASSIGN_OR_RETURN(const backends::Roster roster, read_roster(*checkpoint_));
  KEELSON_RETURN_IF_ERROR(check_not_removed(roster));
  if (known_plaintext()) {
    absl::Status status =
        refuse_old_directory(parts_.files, directory_.log(), log_, *checkpoint_, metadata_.member);
    if (!status.ok()) return status;
  }
  const absl::StatusOr<core::ConfState> state =
      recover_conf_state(parts_.files, directory_.log(), log_, *checkpoint_);
  if (!state.ok()) return state.status();
  return reconcile_voters(*state, *checkpoint_, parts_.logger);
}

absl::Status Recovery::explain(absl::Status error) {
  if (checkpoint_ == nullptr || delivered_) return error;
  const absl::Status mismatch = checkpoint_->check_pages();
  if (mismatch.ok()) return error;
  return {mismatch.code(), directory_.database() + ": " + base::error_text(mismatch) + " (" +
                               base::error_text(error) + ")"};
}

absl::Status Recovery::read_parts(const std::string& database) {
  if (base_ != Base::kNothing || received_ != Index())
    KEELSON_RETURN_IF_ERROR(open_checkpoint(database));
  last_delivered_ = at_ = checkpoint_ ? checkpoint_->index() : Index();
  absl::Status status = wal::recover(parts_.files, directory_.log(), at_, log_);
  if (absl::IsDataLoss(status)) fault_ = Fault::kWal;
  return status;
}

// After a crash, the WAL may record a received snapshot whose file has not been renamed yet.
absl::Status Recovery::find_received() {
  for (const wal::SnapshotRecord& snapshot : log_.snapshots) {
    const bool counts = snapshot.index > at_ && snapshot.index <= log_.state.commit;
    if (counts && parts_.files.exists(directory_.received(snapshot.index))) {
      received_ = snapshot.index;
    }
  }
  return received_ == Index() ? absl::OkStatus() : read_parts(directory_.received(received_));
}

absl::Status Recovery::finish(Directory& directory) {
  KEELSON_CHECK(delivered_, "nothing is changed before the whole state is loaded");
  if (log_.torn) KEELSON_LOG(parts_.logger, kWarn, "repaired WAL", {"path", directory_.log()});
  if (!log_.skipped.ok()) {
    KEELSON_LOG(parts_.logger, kWarn,
                "skipped corrupt WAL records that the database file does not need; check the disk",
                {"error", base::error_text(log_.skipped)});
  }
  if (received_ != Index()) {
    KEELSON_RETURN_IF_ERROR(
        directory.install_database(directory.received(received_), checkpoint_->file()));
  }
  if (!ahead_) return absl::OkStatus();
  return maybe_write_snap_file(parts_.files, directory_.snapshots(), *checkpoint_);
}

absl::Status Recovery::open_checkpoint(const std::string& path) {
  if (!parts_.files.exists(path)) return absl::OkStatus();
  base::MonotonicTime started = parts_.clock.now();
  std::shared_ptr<base::File> file = directory_.database_file();
  if (file == nullptr || path != directory_.database()) {
    KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<base::File> received,
                             base::open_to_lock(parts_.files, path));
    file = std::move(received);
  }
  KEELSON_ASSIGN_OR_RETURN(checkpoint_bytes_, file->size());
  const bool older = base_ == Base::kOlderCheckpoint && received_ == Index();
  auto opened = CheckpointFile::open(
      std::move(file), older ? bbolt::Reader::State::kOlder : bbolt::Reader::State::kNewest);
  if (!opened.ok()) return base::with_context(path, opened.status());
  checkpoint_ = *std::move(opened);
  KEELSON_RETURN_IF_ERROR(base::with_context(path, checkpoint_->check_buckets()));
  KEELSON_LOG(parts_.logger, kInfo, "opened backend db", {"path", path},
              {"took", parts_.clock.now() - started});
  return absl::OkStatus();
}

absl::Status Recovery::check_identity() {
  if (!decode(log_.metadata, metadata_))
    return absl::DataLossError("the write-ahead log's metadata is malformed");
  if (metadata_.member == MemberId())
    return absl::DataLossError("the write-ahead log's metadata has no member ID");
  return absl::OkStatus();
}

bool Recovery::known_plaintext() const {
  return !metadata_.ours && !parts_.files.exists(directory_.keyring_file()) &&
         !encrypted_checkpoint();
}

// --wal-dir can easily point to the WAL of another member.
absl::Status Recovery::check_member(const backends::Roster& roster) const {
  const std::string id = base::hex_id(metadata_.member.value());
  const bool known =
      roster.members.contains(metadata_.member) || roster.removed.contains(metadata_.member);
  if (known || roster.members.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError("the database file " + directory_.database() +
                                       " does not belong to member " + id +
                                       ", which wrote the write-ahead log in " + directory_.log() +
                                       ": check --data-dir and --wal-dir");
}

absl::Status Recovery::check_not_removed(const backends::Roster& roster) const {
  if (!roster.removed.contains(metadata_.member)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "member " + base::hex_id(metadata_.member.value()) +
      " was removed from its cluster: to rejoin, run `etcdctl member add`, and start with an empty "
      "data directory. If the cluster is lost, keep this one and make a new cluster from it: " +
      directory_.migrate_command(
          "--from native:" + options_.data_dir +
          (options_.wal_dir.empty() ? "" : " --wal-dir " + options_.wal_dir)));
}

// Index and term are no proof: almost any two histories begin with the same terms.
bool Recovery::is_stamped_by_log() const {
  const bbolt::Stamp stamp = checkpoint_->pages().layout().stamp;
  return stamp.index == at_.value() && std::ranges::count(log_.earlier_crcs, stamp.log_crc) != 0;
}

// The WAL must contain every entry after the checkpoint. Here and below, an error of a check that
// etcd has too begins with etcd's text, which recovery guides quote.
absl::Status Recovery::check_start_of_wal(uint64_t max_replay_bytes) const {
  const std::vector<wal::EntryPlace>& entries = log_.entries;
  const Index first = entries.empty() ? log_.last.next() : entries.front().index;
  const bool from_nothing = rebuilds() && at_ == Index();
  std::string problem;
  if (first > at_.next()) {
    problem = "entries from index " + number(at_.next()) + " on are missing";
  } else if (at_ < log_.restored_at) {
    problem = "it lacks the snapshot that this directory was restored from";
  } else if (at_ != Index() && at_ < last_record(log_.last) && !from_peer_ &&
             !is_stamped_by_log()) {
    problem = "nothing shows that the file came from this log";
  } else if (from_nothing && std::ranges::any_of(entries, &wal::EntryPlace::sealed) &&
             !parts_.files.exists(directory_.keyring_file())) {
    problem = "it is encrypted, and " + directory_.keyring_file() + " is missing";
  } else if (from_nothing && bytes_after_checkpoint() > max_replay_bytes) {
    problem = "it is too large to be replayed in memory";
  } else {
    return absl::OkStatus();
  }
  const Index recorded = last_record(log_.last);
  if (recorded <= at_)
    return absl::DataLossError("the write-ahead log begins after the database file: " + problem);
  return absl::DataLossError(
      "failed to find database snapshot file (snap: snapshot file doesn't exist): member/snap/db "
      "is missing or older (index " +
      number(at_) + ") than the write-ahead log's snapshot record (index " + number(recorded) +
      "), and the log cannot make up for that: " + problem);
}

// A crash can cut off the last segment too, if it hits while that is closed or extended. So this
// alone is only worth a warning. A crash does not lose the checkpoint as well.
absl::Status Recovery::check_end_of_wal() {
  if (!log_.cut_off) return absl::OkStatus();
  const std::string segment = directory_.log() + "/" + log_.segments.back().text();
  const bool lost_checkpoint = checkpoint_ == nullptr && options_.keep_database_current;
  if (!lost_checkpoint) {
    if (log_.torn && log_.last_segment_bytes < options_.segment_bytes) {
      KEELSON_LOG(parts_.logger, kError,
                  "the last WAL segment is too short, and ends within a record; if this directory "
                  "was copied, the copy is partial and later writes are missing: copy it again",
                  {"path", segment}, {"bytes", log_.last_segment_bytes},
                  {"last-index", log_.last.value()});
    }
    return absl::OkStatus();
  }
  fault_ = Fault::kPartialCopy;
  return absl::DataLossError(
      directory_.name() + " looks like a partial copy: it has no usable database file, and " +
      segment + " is cut off after entry " + number(log_.last) +
      ". Copy the directory again, replace the member, or restore a backup. To accept the loss of "
      "all later writes instead, run: truncate -s +64M " +
      segment);
}

// The WAL must reach the checkpoint, and be of the same history.
absl::Status Recovery::check_history(const backends::Roster& roster) {
  const std::vector<wal::EntryPlace>& entries = log_.entries;
  const std::string at = " (index " + number(at_) + ")";
  if (log_.state.commit > log_.last) {
    fault_ = Fault::kWal;
    return absl::DataLossError("the write-ahead log ends at index " + number(log_.last) +
                               ", before the commit index " + number(log_.state.commit));
  }
  if (log_.last < at_) {
    if (metadata_.ours || roster.members.size() < 2) {
      fault_ = Fault::kWal;
      return absl::DataLossError(
          "adjusted commit index is ahead of the last WAL entry: the write-ahead log ends at "
          "index " +
          number(log_.last) + ", before the database file" + at);
    }
    restart_after_checkpoint(roster);
    return absl::OkStatus();
  }
  if (entries.empty() || at_ == Index() || entries.front().index > at_) return absl::OkStatus();
  const Term term = entries[at_.value() - entries.front().index.value()].term;
  // An etcd that began with the log alone has a term in its file only later.
  if (term == checkpoint_->term() || checkpoint_->term() == Term()) return absl::OkStatus();
  return absl::DataLossError("the database file and the write-ahead log have different histories" +
                             at);
}

// An etcd follower applies committed entries while it is still writing them to its WAL, so after a
// kill its database file may be ahead.
void Recovery::restart_after_checkpoint(const backends::Roster& roster) {
  ahead_ = {at_, checkpoint_->term(), true, conf_state(roster)};
  log_.entries.clear();
  log_.last = log_.state.commit = at_;
  if (log_.state.term < checkpoint_->term()) {
    log_.state.term = checkpoint_->term();
    log_.state.vote = MemberId();
  }
}

absl::Status Recovery::deliver_uncommitted(backends::LogListener& listener, LogMembers& members) {
  KEELSON_CHECK(delivered_, "the committed entries come first");
  return replay(log_.last, listener, members);
}

absl::Status Recovery::deliver(backends::LogListener& listener, LogMembers& members,
                               Database& database) {
  KEELSON_CHECK(metadata_.member != MemberId() && !delivered_, "once, after read()");
  delivered_ = true;
  if (checkpoint_) {
    const std::string path = directory_.database();
    const LoadParts load{options_, parts_, path, database};
    KEELSON_RETURN_IF_ERROR(
        base::with_context(path, install(*checkpoint_, encryption_, load, listener, members)));
  }
  changed_listener_ = true;
  if (checkpoint_) KEELSON_RETURN_IF_ERROR(check_anonymous_writes());
  KEELSON_RETURN_IF_ERROR(replay(log_.state.commit, listener, members));
  if (!members.sole_voter(metadata_.member)) return absl::OkStatus();
  log_.state.commit = std::max(log_.state.commit, log_.last);
  return replay(log_.last, listener, members);
}

// Release 90ca7ac served with auth enabled only if Keelson had created the WAL.
absl::Status Recovery::check_anonymous_writes() const {
  if (!metadata_.ours || received_ != Index() ||
      !auth_enforcement_unknown(*checkpoint_, parts_.files, directory_.database())) {
    return base::with_context(directory_.database(), checkpoint_->failure());
  }
  AuthEvidence found = AuthEvidence::kNone;
  for (size_t i = position(at_); i < log_.entries.size() && found == AuthEvidence::kNone; ++i) {
    std::vector<core::Entry> entry;
    KEELSON_RETURN_IF_ERROR(read_some(i, i + 1, entry));
    if (entry[0].type == core::EntryType::kNormal) found = auth_evidence(entry[0].data);
  }
  if (found != AuthEvidence::kAnonymousWrite) return absl::OkStatus();
  return absl::FailedPreconditionError(directory_.database() + ": " + kAmbiguousWrites);
}

absl::Status install(CheckpointFile& checkpoint, const LogEncryption& encryption,
                     const LoadParts& parts, backends::LogListener& listener, LogMembers& members) {
  DatabaseLoader loader(checkpoint, encryption.keys(), parts);
  absl::Status roster = members.load(checkpoint);
  if (roster.ok()) listener.on_install(loader, false);
  KEELSON_RETURN_IF_ERROR(loader.verify());
  return roster;
}

absl::Status Recovery::replay(Index to, backends::LogListener& listener, LogMembers& members) {
  const std::vector<wal::EntryPlace>& places = log_.entries;
  size_t begin = position(last_delivered_);
  while (begin < places.size() && places[begin].index <= to) {
    size_t end = begin, bytes = 0;
    while (end < places.size() && places[end].index <= to && bytes < kReplayBytes) {
      bytes += places[end++].data_size;
    }
    std::vector<core::Entry> entries;
    KEELSON_RETURN_IF_ERROR(read_some(begin, end, entries));
    KEELSON_RETURN_IF_ERROR(deliver_entries(entries, members, listener));
    last_delivered_ = entries.back().index;
    begin = end;
  }
  return absl::OkStatus();
}

// Decrypts where necessary. The entries share one buffer.
absl::Status Recovery::read_some(size_t begin, size_t end, std::vector<core::Entry>& out) const {
  size_t bytes = 0;
  for (size_t i = begin; i < end; ++i) bytes += log_.entries[i].data_size;
  const auto data = std::make_shared<std::string>();
  data->reserve(bytes);  // never reallocates: plaintext is shorter than its envelope
  std::string decrypted;
  const auto take = [&](const wal::EntryPlace& place, std::string_view stored) {
    KEELSON_RETURN_IF_ERROR(place.sealed ? encryption_.decrypt(place, stored, decrypted)
                                         : encryption_.check_plaintext(place, stored));
    const std::string_view plain = place.sealed ? std::string_view(decrypted) : stored;
    const size_t at = data->size();
    data->append(plain);
    out.push_back(
        {place.term, place.index, place.type, std::string_view(*data).substr(at), false, data});
    return absl::OkStatus();
  };
  return wal::read_entries(parts_.files, directory_.log(), log_, {begin, end}, take);
}

size_t Recovery::position(Index index) const {
  const std::vector<wal::EntryPlace>& places = log_.entries;
  if (places.empty() || places.front().index > index) return 0;
  return std::min<size_t>(places.size(), index.value() - places.front().index.value() + 1);
}

// One beyond the commit index is the remains of a torn write.
Index Recovery::last_record(Index at_most) const {
  Index out;
  for (const wal::SnapshotRecord& record : log_.snapshots) {
    if (record.index <= std::min(at_most, log_.state.commit)) out = std::max(out, record.index);
  }
  return out;
}

uint64_t Recovery::bytes_after_checkpoint() const {
  uint64_t out = 0;
  for (size_t i = position(at_); i < log_.entries.size(); ++i) {
    out += log_.entries[i].data_size + kReplayOverhead;
  }
  return out;
}

absl::Status Recovery::restore(const LogMembers& members, uint64_t catchup_entries,
                               core::RestoredState& out) const {
  KEELSON_CHECK(delivered_, "Raft continues after the delivered entries");
  const std::vector<wal::EntryPlace>& places = log_.entries;
  size_t begin = position(last_delivered_);
  if (members.roster().members.size() > 1) {
    const size_t end = begin;
    for (uint64_t bytes = 0; begin > 1 && end - begin < catchup_entries && bytes < kKeptBytes;) {
      bytes += places[--begin].data_size;
    }
  }
  out.state = log_.state;
  out.members = core::Members(conf_state(members.roster()));
  out.applied = last_delivered_;
  if (begin > 0) {
    out.before = {places[begin - 1].index, places[begin - 1].term};
  } else if (checkpoint_) {
    out.before = {checkpoint_->index(), checkpoint_->term()};
  }
  // The hard state may be older than the checkpoint or, after a torn write, than the entries.
  out.state.commit = std::max(out.state.commit, last_delivered_);
  if (!places.empty() && places.back().term > out.state.term) {
    out.state = {places.back().term, MemberId(), out.state.commit};
  }
  return read_some(begin, places.size(), out.entries);
}

}  // namespace keelson::native
