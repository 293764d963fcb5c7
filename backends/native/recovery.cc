#include "backends/native/recovery.h"

#include <algorithm>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/crypt/envelope/encrypted_rows.h"
#include "backends/native/anonymous_writes.h"
#include "backends/native/members_snapshot.h"
#include "backends/native/old_etcd.h"
#include "backends/native/read_roster.h"
#include "backends/native/voter_check.h"

namespace keelson::native {

namespace {
using base::IoError;

constexpr size_t kReplayBytes = size_t{1} << 20;
constexpr uint64_t kReplayOverhead = 40;  // about what frames add to an entry
// Entries that a member which comes back has in memory for others that were away for a moment.
constexpr size_t kKeptEntries = 5000;
constexpr uint64_t kKeptBytes = uint64_t{16} << 20;

std::string number(Index index) {
  return std::to_string(index.value());
}

}  // namespace

std::string Recovery::read() {
  std::string wrong = read_parts(directory_.database());
  if (wrong.empty()) wrong = find_received();
  if (wrong.empty()) wrong = check_identity();
  backends::Roster roster;
  if (wrong.empty() && checkpoint_) wrong = read_roster(*checkpoint_, roster);
  if (wrong.empty() && checkpoint_) wrong = checkpoint_->damage();
  if (wrong.empty()) wrong = check_member(roster);
  return wrong.empty() ? check_history(roster) : wrong;
}

absl::Status Recovery::check_membership() {
  KEELSON_CHECK(metadata_.member != MemberId() && !delivered_, "after read(), before hand_out()");
  if (checkpoint_ == nullptr) return absl::OkStatus();
  if (surely_plain()) {
    absl::Status status =
        refuse_old_directory(parts_.files, directory_.log(), log_, *checkpoint_, metadata_.member);
    if (!status.ok()) return status;
  }
  const absl::StatusOr<core::ConfState> state =
      recover_conf_state(parts_.files, directory_.log(), log_, *checkpoint_);
  if (!state.ok()) return state.status();
  return reconcile_voters(*state, *checkpoint_, parts_.logger);
}

std::string Recovery::read_parts(const std::string& database) {
  if (std::string wrong = open_checkpoint(database); !wrong.empty()) return wrong;
  handed_out_ = at_ = checkpoint_ ? checkpoint_->index() : Index();
  return wal::recover(parts_.files, directory_.log(), at_, log_);
}

// The log says that a state came from another member, and a crash has left that under the name by
// which it came.
std::string Recovery::find_received() {
  for (const wal::SnapshotRecord& snapshot : log_.snapshots) {
    const bool counts = snapshot.index > at_ && snapshot.index <= log_.state.commit;
    if (counts && parts_.files.exists(directory_.received(snapshot.index))) {
      received_ = snapshot.index;
    }
  }
  return received_ == Index() ? "" : read_parts(directory_.received(received_));
}

std::string Recovery::settle(Directory& directory) {
  KEELSON_CHECK(delivered_, "nothing is changed before the whole state is loaded");
  if (log_.torn) KEELSON_LOG(parts_.logger, kWarn, "repaired WAL", {"path", directory_.log()});
  if (received_ != Index()) {
    if (std::string wrong = directory.take_received(received_); !wrong.empty()) return wrong;
  }
  if (!ahead_) return "";
  return keep_for_older(parts_.files, directory_.snapshots(), *checkpoint_).text();
}

std::string Recovery::open_checkpoint(const std::string& path) {
  if (!parts_.files.exists(path)) return "";
  base::MonotonicTime started = parts_.clock.now();
  std::unique_ptr<base::File> file;
  IoError error = parts_.files.open(path, base::OpenMode::kRead, 0, file);
  if (error.ok()) error = file->size(checkpoint_bytes_);
  if (!error.ok()) return error.text();
  std::string wrong = CheckpointFile::open(std::move(file), checkpoint_);
  if (wrong.empty()) wrong = checkpoint_->check_buckets();
  if (wrong.empty()) wrong = checkpoint_->check_pages();
  if (!wrong.empty()) return path + ": " + wrong;
  KEELSON_LOG(parts_.logger, kInfo, "opened backend db", {"path", path},
              {"took", parts_.clock.now() - started});
  return "";
}

std::string Recovery::check_identity() {
  if (!decode(log_.metadata, metadata_)) return "the write-ahead log's metadata is malformed";
  if (metadata_.member == MemberId()) return "the write-ahead log names no member that it is of";
  return "";
}

bool Recovery::surely_plain() const {
  return !metadata_.ours && !parts_.files.exists(directory_.seeds()) &&
         !(checkpoint_ && checkpoint_->sealed());
}

// A log that lies elsewhere is easily that of another data directory.
std::string Recovery::check_member(const backends::Roster& roster) const {
  const std::string id = base::hex_id(metadata_.member.value());
  if (roster.members.empty() || roster.members.contains(metadata_.member)) return "";
  if (roster.removed.contains(metadata_.member)) {
    return "the member " + id + ", whose " + directory_.name() +
           " is, was removed from its cluster: add one, and start it without data";
  }
  return "the database file " + directory_.database() + " is not of the member " + id +
         ", to which the write-ahead log in " + directory_.log() + " belongs";
}

// The log must hold every entry behind the database file, and none of them twice or of another
// history.
std::string Recovery::check_history(const backends::Roster& roster) {
  const std::vector<wal::EntryPlace>& entries = log_.entries;
  const std::string at = " (index " + number(at_) + ")";
  // A record of a later checkpoint than the file: the file was lost, or replaced by an older one.
  for (const wal::SnapshotRecord& snapshot : log_.snapshots) {
    if (snapshot.index > at_ && snapshot.index <= log_.state.commit) {
      return "the database file member/snap/db is missing or older" + at +
             " than the write-ahead log's snapshot record (index " + number(snapshot.index) + ")";
    }
  }
  if (!entries.empty() && entries.front().index > at_.next()) {
    return "the write-ahead log begins after the database file: entries from index " +
           number(at_.next()) + " on are missing";
  }
  if (log_.state.commit > log_.last) {
    return "the write-ahead log ends at index " + number(log_.last) + ", before the commit index " +
           number(log_.state.commit);
  }
  if (log_.last < at_) {
    if (metadata_.ours || roster.members.size() < 2) {
      return "the write-ahead log ends at index " + number(log_.last) +
             ", before the database file" + at;
    }
    go_on_behind_checkpoint(roster);
    return "";
  }
  if (entries.empty() || at_ == Index() || entries.front().index > at_) return "";
  const Term term = entries[at_.value() - entries.front().index.value()].term;
  // An etcd that began with the log alone has a term in its file only later.
  if (term == checkpoint_->term() || checkpoint_->term() == Term()) return "";
  return "the database file and the write-ahead log have different histories" + at;
}

// One of several members of etcd's applies what others have committed while its own log is still
// being written, so its database file may be ahead when it is killed.
void Recovery::go_on_behind_checkpoint(const backends::Roster& roster) {
  ahead_ = {at_, checkpoint_->term(), true, conf_state(roster)};
  log_.entries.clear();
  log_.last = log_.state.commit = at_;
  if (log_.state.term < checkpoint_->term()) {
    log_.state.term = checkpoint_->term();
    log_.state.vote = MemberId();
  }
}

std::string Recovery::hand_out_rest(backends::LogListener& listener, LogMembers& members) {
  KEELSON_CHECK(delivered_, "the committed entries come first");
  return replay(log_.last, listener, members);
}

std::string Recovery::hand_out(backends::LogListener& listener, LogMembers& members) {
  KEELSON_CHECK(metadata_.member != MemberId() && !delivered_, "once, after read()");
  delivered_ = true;
  std::string wrong = checkpoint_ ? install(*checkpoint_, sealing_, listener, members) : "";
  if (!wrong.empty()) return directory_.database() + ": " + wrong;
  // Release 90ca7ac served with auth enabled only if Keelson had created the WAL.
  if (metadata_.ours && checkpoint_ && received_ == Index() &&
      auth_enforcement_unknown(*checkpoint_, parts_.files, directory_.database())) {
    AuthEvidence found = AuthEvidence::kNone;
    for (size_t i = position(at_); i < log_.entries.size() && found == AuthEvidence::kNone; ++i) {
      std::vector<core::Entry> entry;
      if (std::string error = read_some(i, i + 1, entry); !error.empty()) return error;
      if (entry[0].type == core::EntryType::kNormal) found = auth_evidence(entry[0].data);
    }
    if (found == AuthEvidence::kAnonymousWrite) {
      return directory_.database() + ": " + kAmbiguousWrites;
    }
  }
  if (wrong.empty()) wrong = replay(log_.state.commit, listener, members);
  const Index last = log_.last;
  if (wrong.empty() && members.sole_voter(metadata_.member)) {
    log_.state.commit = std::max(log_.state.commit, last);
    wrong = replay(last, listener, members);
  }
  return wrong;
}

std::string install(CheckpointFile& checkpoint, const Sealing& sealing,
                    backends::LogListener& listener, LogMembers& members) {
  if (std::string wrong = members.load(checkpoint); !wrong.empty()) return wrong;
  crypt::OpeningReader opening(checkpoint, sealing.keys());
  const bool sealed = checkpoint.sealed() || sealing.keys()->protect();
  listener.on_install(sealed ? static_cast<backends::CheckpointReader&>(opening) : checkpoint,
                      false);
  return checkpoint.damage().empty() ? opening.failure() : checkpoint.damage();
}

std::string Recovery::replay(Index to, backends::LogListener& listener, LogMembers& members) {
  const std::vector<wal::EntryPlace>& places = log_.entries;
  size_t begin = position(handed_out_);
  while (begin < places.size() && places[begin].index <= to) {
    size_t end = begin, bytes = 0;
    while (end < places.size() && places[end].index <= to && bytes < kReplayBytes) {
      bytes += places[end++].data_size;
    }
    std::vector<core::Entry> entries;
    if (std::string wrong = read_some(begin, end, entries); !wrong.empty()) return wrong;
    std::vector<backends::LogEntry> batch;
    std::vector<MemberChange> changes;
    changes.reserve(entries.size());  // so that none moves
    for (const core::Entry& entry : entries) {
      const bool change = entry.type != core::EntryType::kNormal;
      const absl::Status status =
          change ? members.take(entry, changes.emplace_back()) : absl::OkStatus();
      if (!status.ok()) return base::error_text(status);
      batch.push_back(log_entry(entry, change ? &changes.back().change : nullptr));
    }
    listener.on_committed(batch);
    handed_out_ = batch.back().index;
    begin = end;
  }
  return "";
}

// The entries' data lie in one buffer, opened where they are sealed.
std::string Recovery::read_some(size_t begin, size_t end, std::vector<core::Entry>& out) const {
  size_t bytes = 0;
  for (size_t i = begin; i < end; ++i) bytes += log_.entries[i].data_size;
  const auto data = std::make_shared<std::string>();
  data->reserve(bytes);  // never reallocates: what is opened is shorter
  std::string wrong, opened;
  const auto take = [&](const wal::EntryPlace& place, std::string_view stored) {
    if (place.sealed && wrong.empty()) wrong = sealing_.open(place, stored, opened);
    if (!place.sealed && wrong.empty()) wrong = sealing_.admit(place, stored);
    const std::string_view plain = place.sealed ? std::string_view(opened) : stored;
    const size_t at = data->size();
    data->append(plain);
    out.push_back(
        {place.term, place.index, place.type, std::string_view(*data).substr(at), false, data});
  };
  std::string read = wal::read_entries(parts_.files, directory_.log(), log_, {begin, end}, take);
  return read.empty() ? wrong : read;
}

size_t Recovery::position(Index index) const {
  const std::vector<wal::EntryPlace>& places = log_.entries;
  if (places.empty() || places.front().index > index) return 0;
  return std::min<size_t>(places.size(), index.value() - places.front().index.value() + 1);
}

uint64_t Recovery::bytes_behind_checkpoint() const {
  uint64_t out = 0;
  for (size_t i = position(at_); i < log_.entries.size(); ++i) {
    out += log_.entries[i].data_size + kReplayOverhead;
  }
  return out;
}

std::string Recovery::restore(const LogMembers& members, core::Restored& out) const {
  KEELSON_CHECK(delivered_, "Raft continues after the delivered entries");
  const std::vector<wal::EntryPlace>& places = log_.entries;
  size_t begin = position(handed_out_);
  if (members.roster().members.size() > 1) {
    const size_t end = begin;
    for (uint64_t bytes = 0; begin > 1 && end - begin < kKeptEntries && bytes < kKeptBytes;) {
      bytes += places[--begin].data_size;
    }
  }
  out.state = log_.state;
  out.members = core::Members(conf_state(members.roster()));
  out.applied = handed_out_;
  if (begin > 0) {
    out.before = {places[begin - 1].index, places[begin - 1].term};
  } else if (checkpoint_) {
    out.before = {checkpoint_->index(), checkpoint_->term()};
  }
  // The state in the log may be older than the checkpoint, and where a write was torn than entries.
  out.state.commit = std::max(out.state.commit, handed_out_);
  if (!places.empty() && places.back().term > out.state.term) {
    out.state = {places.back().term, MemberId(), out.state.commit};
  }
  return read_some(begin, places.size(), out.entries);
}

}  // namespace keelson::native
