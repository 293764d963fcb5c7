#include "backends/native/database/database_writer.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_replace.h"
#include "api/base/check.h"
#include "api/base/seconds.h"
#include "api/base/status.h"
#include "backends/native/entries/log_members.h"
#include "backends/native/entries/read_roster.h"
#include "backends/native/replication/members_snapshot.h"

namespace keelson::native {

using base::IoError;

namespace {
// A new file is renamed once a round of catching up has added less than this, or after the last.
constexpr uint64_t kCaughtUpBytes = uint64_t{16} << 20;
constexpr int kMaxCatchUpRounds = 8;
// For an open() that looked up the name just before the file was replaced.
constexpr base::Duration kLateOpenTime = std::chrono::seconds(1);

IoError state_unavailable() {
  return {EAGAIN, "reading the state for a checkpoint"};
}

IoError superseded() {
  return {EAGAIN, "a newer snapshot was installed during the checkpoint"};
}

bool is_compacting(const backends::CheckpointSource& source) {
  return backends::find_row(source, backends::Bucket::kMeta, kScheduledCompactionRow) !=
         backends::find_row(source, backends::Bucket::kMeta, kFinishedCompactionRow);
}
}  // namespace

DatabaseWriter::DatabaseWriter(DatabaseWriterParts parts, std::shared_ptr<Database> database,
                               Index saved_index, uint64_t saved_bytes)
    : parts_(std::move(parts)),
      saved_index_(saved_index.value()),
      saved_bytes_(saved_bytes),
      database_(std::move(database)) {
  database_->values->set_delays_removal(parts_.options.keep_database_current);
}

// The source comes first: if it is not older than the last snapshot, that one is loaded.
DatabaseWriter::State DatabaseWriter::with_database(
    std::unique_ptr<backends::CheckpointSource> source) {
  const base::Lock lock(naming_);
  if (source == nullptr || source->index() < adopted_ || sync_failed_ || suspended_) return {};
  KEELSON_CHECK(source->index() >= saved_index(), "the database file never goes back");
  return {std::move(source), database_};
}

bool DatabaseWriter::is_current(const Database& database) {
  const base::Lock lock(naming_);
  return database_.get() == &database;
}

// The log needs room on its own disk, which need not be this one.
std::optional<RoomToLeave> DatabaseWriter::room_to_leave() const {
  base::FileSystem& files = parts_.system.files;
  const std::string folder = parts_.directory.snapshots();
  uint64_t here = 0, log = 0;
  const bool told =
      files.device(folder, here).ok() && files.device(parts_.directory.log(), log).ok();
  if (told && here != log) return std::nullopt;
  return RoomToLeave{files, folder, kRoomToLeave};
}

// For `bytes` more, besides what is left to the log.
IoError DatabaseWriter::check_room(uint64_t bytes) const {
  const std::optional<RoomToLeave> room = room_to_leave();
  const uint64_t needed = bytes + (room ? room->bytes : 0);
  return RoomToLeave{parts_.system.files, parts_.directory.snapshots(), needed}.check();
}

// False if somebody has removed the file, moved it away or put another in its place.
bool DatabaseWriter::has_name(const DatabaseFile& file) const {
  std::unique_ptr<base::File> named;
  const IoError error =
      parts_.system.files.open(parts_.directory.database(), base::OpenMode::kRead, 0, named);
  // A lack of descriptors says nothing about the name.
  return error.ok() ? file.is_visible_in(*named) : error.code != ENOENT;
}

// By another program. The next transaction would hide that behind a valid meta page.
bool DatabaseWriter::is_overwritten(Database& database) {
  DatabaseFile& file = *database.file;
  if (last_saved_.lock().get() != &database || file.contents() == nullptr ||
      file.is_visible_in(file.rows()->file())) {
    return false;
  }
  KEELSON_LOG(parts_.system.logger, kWarn,
              "the database file was truncated or overwritten; writing it again",
              {"path", parts_.directory.database()});
  file.set_contents(std::nullopt);
  return true;
}

// A backup by hard links must keep its content.
bool DatabaseWriter::is_linked(const DatabaseFile& file) {
  uint64_t names = 0;
  const bool linked = !file.rows()->file().names(names).ok() || names > 1;
  if (!std::exchange(linked_, linked) && linked) {
    KEELSON_LOG(parts_.system.logger, kWarn,
                "the database file has another hard link; writing a new one",
                {"path", parts_.directory.database()});
  }
  return linked;
}

IoError DatabaseWriter::prepare_record(const backends::CheckpointSource& source,
                                       wal::SnapshotRecord& record) const {
  record = {source.index(), source.term(), true, conf_state(roster_of(source))};
  return maybe_write_snap_file(parts_.system.files, parts_.directory.snapshots(), source);
}

void DatabaseWriter::note_size(const DatabaseFile& file) {
  const bbolt::FileState& pages = file.contents()->pages;
  saved_bytes_ = file.size();
  const uint64_t taken = (pages.used_pages() + pages.replaced_pages) * bbolt::kPageSize;
  reusable_bytes_ = saved_bytes_ - std::min<uint64_t>(saved_bytes_, taken);
  rows_ = pages.large.rows();
}

void DatabaseWriter::check_sync(const PacedFile& paced, const std::string& error) {
  if (!paced.sync_failed()) return;
  sync_failed_ = true;
  parts_.fatal("cannot sync the database file: " + error);
}

void DatabaseWriter::on_saved(const State& state, Index index) {
  const DatabaseFile& file = *state.database->file;
  last_saved_ = state.database;
  saved_index_ = index.value();
  note_size(file);
  state.database->values->set_stored(file.rows(), file.contents()->revision);
}

IoError DatabaseWriter::append(wal::SnapshotRecord* record, std::function<bool()> urgent) {
  const base::MonotonicTime started = parts_.system.clock.now();
  const State state = with_database(parts_.listener.unpinned_checkpoint());
  if (state.source == nullptr) return state_unavailable();
  const backends::CheckpointSource& source = *state.source;
  const std::shared_ptr<const crypt::Keys> keys = parts_.encryption.keys();
  DatabaseFile* file = state.database->file.get();
  IoError cannot_append{kCannotAppend, "appending to " + parts_.directory.database()};
  needs_rewrite_ = file == nullptr || is_overwritten(*state.database) ||
                   !file->can_append(source, *keys) || is_linked(*file);
  if (needs_rewrite_) return cannot_append;
  const bool changed = source.index() != saved_index() || file->contents()->outdated;
  PacedFile paced(file->rows()->file(), kSyncEvery, room_to_leave(), &parts_.system.clock);
  paced.start_slowly(std::move(urgent));
  IoError error = changed ? file->append(source, keys, paced, [] { return true; })
                          : file->confirm(source, paced);
  // The descriptor still has the name that the file was created under.
  if (!error.ok()) {
    error.what = absl::StrReplaceAll(
        error.what, {{parts_.directory.temp_database(), parts_.directory.database()}});
  }
  check_sync(paced, error.text());
  if (!error.ok()) return error;
  {
    const base::Lock lock(naming_);
    if (database_ != state.database) return superseded();
    if (!has_name(*file)) {
      KEELSON_LOG(parts_.system.logger, kWarn,
                  "the database file was removed or replaced; writing it again",
                  {"path", parts_.directory.database()});
      file->set_contents(std::nullopt);
      return cannot_append;
    }
    on_saved(state, source.index());
  }
  if (changed) {
    parts_.metrics.checkpoint_sync_seconds.observe(base::seconds(paced.longest_sync()));
    parts_.metrics.checkpoint_seconds.observe(base::seconds(parts_.system.clock.now() - started));
  }
  return record == nullptr ? IoError{} : prepare_record(source, *record);
}

// Writes the pinned state, and then what was applied meanwhile. The pin keeps those rows too.
IoError DatabaseWriter::fill(DatabaseFile& file, const State& pinned,
                             std::unique_ptr<backends::CheckpointSource>& newest,
                             absl::FunctionRef<bool()> go_on) {
  const std::shared_ptr<const crypt::Keys> keys = parts_.encryption.keys();
  PacedFile paced(file.rows()->file(), kSyncEvery, room_to_leave(), &parts_.system.clock);
  const auto wanted = [&] { return is_current(*pinned.database) && go_on(); };
  IoError error = file.append(*pinned.source, keys, paced, wanted);
  Index written = pinned.source->index();
  bool last = false;
  for (int round = 1; error.ok() && written < saved_index(); ++round) {
    State next = with_database(parts_.listener.unpinned_checkpoint());
    if (next.database != pinned.database) return superseded();
    newest = std::move(next.source);
    written = newest->index();
    const uint64_t before = file.contents()->pages.layout.size();
    // The old file must not get ahead again in the last round.
    error = file.append(*newest, keys, paced, [&] { return last || wanted(); });
    last = error.ok() && (round >= kMaxCatchUpRounds ||
                          file.contents()->pages.layout.size() - before < kCaughtUpBytes);
  }
  parts_.metrics.checkpoint_sync_seconds.observe(base::seconds(paced.longest_sync()));
  return error.ok() || is_current(*pinned.database) ? error : superseded();
}

IoError DatabaseWriter::write_and_rename(const State& pinned, wal::SnapshotRecord& record,
                                         absl::FunctionRef<bool()> go_on) {
  base::FileSystem& files = parts_.system.files;
  const std::string path = parts_.directory.temp_database();
  std::unique_ptr<base::File> created;
  IoError error = files.open(path, base::OpenMode::kCreate, 0600, created);
  if (!error.ok()) return error;
  const std::shared_ptr<base::File> handle = std::move(created);
  auto file = std::make_unique<DatabaseFile>(handle, parts_.directory.database(),
                                             parts_.options.min_evicted_value_bytes);
  file->set_contents(FileContents());
  std::unique_ptr<backends::CheckpointSource> newest;
  error = fill(*file, pinned, newest, go_on);
  if (error.ok()) error = prepare_record(newest ? *newest : *pinned.source, record);
  if (!error.ok()) return error;
  std::unique_ptr<DatabaseFile>& current = pinned.database->file;
  const base::Lock lock(naming_);
  if (database_ != pinned.database || suspended_) return superseded();
  error = parts_.directory.install_database(path, handle);
  if (!error.ok()) {
    // The old file may have lost its name, so nothing more is appended to it.
    if (current != nullptr) current->set_contents(std::nullopt);
    return error;
  }
  if (current != nullptr) replaced_.push_back({current->rows(), parts_.system.clock.now()});
  current = std::move(file);
  ++generation_;
  on_saved(pinned, record.index);
  return {};
}

IoError DatabaseWriter::rewrite(wal::SnapshotRecord& record, absl::FunctionRef<bool()> go_on) {
  const base::MonotonicTime started = parts_.system.clock.now();
  const State pinned = with_database(parts_.listener.checkpoint());
  if (pinned.source == nullptr) return state_unavailable();
  close_replaced_at_once();  // the new file may need the space
  const uint64_t bytes_before = saved_bytes_;
  const auto least_bytes = static_cast<uint64_t>(pinned.source->key_totals().bytes);
  IoError error = least_bytes > kSyncEvery ? check_room(least_bytes + kRoomToLeave) : IoError{};
  if (error.ok()) error = write_and_rename(pinned, record, go_on);
  if (!error.ok()) {
    // Gives the space back, which the log may need.
    (void)parts_.system.files.remove(parts_.directory.temp_database());
    return error;
  }
  const base::Duration took = parts_.system.clock.now() - started;
  parts_.metrics.checkpoint_seconds.observe(base::seconds(took));
  parts_.metrics.rewrites.add();
  KEELSON_LOG(parts_.system.logger, kInfo, "rewrote the database file",
              {"previous-bytes", bytes_before}, {"bytes", saved_bytes()}, {"took", took});
  return {};
}

// Null unless this thread has saved the current state in it.
DatabaseFile* DatabaseWriter::current_file(std::shared_ptr<Database>& holder) {
  holder = last_saved_.lock();
  DatabaseFile* file = holder && is_current(*holder) ? holder->file.get() : nullptr;
  return file != nullptr && file->contents() != nullptr ? file : nullptr;
}

absl::Status DatabaseWriter::reclaim(const Reclaimer::Disk& disk) {
  std::shared_ptr<Database> database;
  DatabaseFile* file = current_file(database);
  const State state = with_database(file ? parts_.listener.unpinned_checkpoint() : nullptr);
  if (file == nullptr || state.database != database || damaged_.lock() == file->rows() ||
      is_linked(*file) || (reclaimer_.busy() && is_overwritten(*database))) {
    return absl::FailedPreconditionError("the database file cannot be changed in place");
  }
  PacedFile paced(file->rows()->file(), kSyncEvery);
  const uint64_t leaf_pages = file->contents()->pages.large.leaf_pages();
  absl::Status status = reclaimer_.step(*file, *state.source, paced, disk);
  check_sync(paced, base::error_text(status));
  if (absl::IsDataLoss(status)) request_verification();  // the error may have been temporary
  const base::Lock lock(naming_);
  if (database_ != state.database || file->contents() == nullptr) return status;
  const uint64_t left = std::min(leaf_pages, file->contents()->pages.large.leaf_pages());
  parts_.metrics.reclaimed_bytes.add((leaf_pages - left) * bbolt::kPageSize);
  on_saved(state, saved_index());
  return status;
}

bool DatabaseWriter::wasteful() {
  const uint64_t slack = parts_.options.file_slack_bytes;
  const uint64_t taken = saved_bytes_ - std::min<uint64_t>(saved_bytes_, reusable_bytes_);
  if (taken <= slack) return false;
  const State state = with_database(parts_.listener.unpinned_checkpoint());
  if (state.source == nullptr || is_compacting(*state.source)) return false;
  const DatabaseFile* file = state.database->file.get();
  if (file == nullptr || file->contents() == nullptr) return false;
  const bbolt::FileState& pages = file->contents()->pages;
  const uint64_t live = live_bytes(*state.source, *file->contents()) +
                        (pages.used_pages() - pages.large.leaf_pages()) * bbolt::kPageSize;
  const uint64_t size = taken - slack;
  if (size <= live + live / 2 || !file->is_shared()) return false;
  if (size > 2 * live) return true;
  // Sooner if the new file fits now, but would not by then.
  uint64_t free = 0;
  return parts_.system.files.free_bytes(parts_.directory.snapshots(), free).ok() &&
         free > live + kRoomToLeave && free < 2 * live;
}

void DatabaseWriter::note_damage(const DatabaseFile& file, const absl::Status& error) {
  damaged_ = file.rows();
  KEELSON_LOG(parts_.system.logger, kError, "the database file is corrupt; writing it again",
              {"path", parts_.directory.database()}, {"error", base::error_text(error)});
}

bool DatabaseWriter::scrub() {
  std::shared_ptr<Database> database;
  const DatabaseFile* file = current_file(database);
  const base::MonotonicTime now = parts_.system.clock.now();
  if (file == nullptr) {
    verification_requested_ = verifying_ = false;
    return false;
  }
  if (verification_requested_ && !verifying_.exchange(true)) scrubber_.begin_pass(*file, now);
  verification_requested_ = false;
  const absl::StatusOr<bool> intact = scrubber_.step(*file, now);
  if (!intact.ok()) {
    if (damaged_.lock() != file->rows()) note_damage(*file, intact.status());
    verifying_ = false;
  } else if (*intact) {
    damaged_.reset();
    if (verifying_) ++generation_;
    verifying_ = false;
  }
  return damaged_.lock() == file->rows();
}

void DatabaseWriter::set_failing(bool failing) {
  {
    const base::Lock lock(naming_);
    database_->values->set_failing(failing);
    // A file that compaction has overtaken can only be rewritten, which a full disk never allows.
    database_->values->set_delays_removal(parts_.options.keep_database_current &&
                                          !(failing && needs_rewrite_));
  }
  parts_.listener.on_values_stored();
}

void DatabaseWriter::close_replaced_at_once() {
  std::erase_if(replaced_, [](const Replaced& each) { return each.rows.use_count() == 1; });
}

void DatabaseWriter::close_replaced() {
  std::erase_if(replaced_, [now = parts_.system.clock.now()](const Replaced& each) {
    if (each.rows.use_count() > 1) return false;
    // A backup job may still be reading the file. Its close then frees the space.
    if (!each.rows->file().is_only_handle()) return true;
    if (now - each.since < kLateOpenTime) return false;
    base::free_in_steps(each.rows->file());
    return true;
  });
}

void DatabaseWriter::suspend(bool suspended) {
  const base::Lock lock(naming_);
  suspended_ = suspended;
}

absl::Status DatabaseWriter::discard() {
  const base::Lock lock(naming_);
  KEELSON_CHECK(suspended_, "no checkpoint needs the file");
  const std::shared_ptr<base::File> file = parts_.directory.database_file();
  if (file == nullptr || !file->is_only_handle()) {
    return absl::FailedPreconditionError(
        "the disk has no room for the new file, and the old one may be open in another process; "
        "free some space or restart this member");
  }
  return parts_.directory.remove_database();
}

absl::StatusOr<std::unique_ptr<CheckpointFile>> DatabaseWriter::adopt(
    Index index, std::shared_ptr<Database> next) {
  base::FileSystem& files = parts_.system.files;
  const std::string path = parts_.directory.received(index);
  std::unique_ptr<base::File> file;
  uint64_t size = 0;
  IoError error = base::open_to_lock(files, path, file);
  if (error.ok()) error = file->size(size);
  KEELSON_RETURN_IF_ERROR(error.status());
  KEELSON_ASSIGN_OR_RETURN(auto checkpoint, CheckpointFile::open(std::move(file)));
  const base::Lock lock(naming_);
  KEELSON_CHECK(index >= saved_index(), "the database file never goes back");
  adopted_ = index;
  database_ = std::move(next);
  database_->values->set_delays_removal(parts_.options.keep_database_current);
  KEELSON_RETURN_IF_ERROR(parts_.directory.install_database(path, checkpoint->file()).status());
  suspended_ = false;
  ++generation_;
  saved_index_ = index.value();
  saved_bytes_ = size;
  return checkpoint;
}

}  // namespace keelson::native
