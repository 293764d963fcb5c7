#include "backends/native/database/database_writer.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "absl/strings/str_replace.h"
#include "api/base/check.h"
#include "api/base/injected_bug.h"
#include "api/base/seconds.h"
#include "api/base/status.h"
#include "backends/native/entries/log_members.h"
#include "backends/native/entries/read_roster.h"
#include "backends/native/replication/members_snapshot.h"

namespace keelson::native {

DatabaseWriter::DatabaseWriter(DatabaseWriterParts parts, std::shared_ptr<Database> database,
                               Index saved_index, uint64_t saved_bytes)
    : parts_(std::move(parts)),
      saved_index_(saved_index.value()),
      saved_bytes_(saved_bytes),
      database_(std::move(database)) {
  database_->values->set_delays_removal(parts_.options.keep_database_current);
}

// The source comes first: if it is not older than the last snapshot, that one is loaded.
DatabaseWriter::State DatabaseWriter::take_state(Pin pin) {
  std::unique_ptr<backends::CheckpointSource> source = std::move(awaited_);
  if (source == nullptr) {
    backends::LogListener& store = parts_.listener;
    source = pin == Pin::kPinned ? store.checkpoint() : store.unpinned_checkpoint();
  }
  if (source == nullptr) return {Outcome::kPostponed};

  const core::InjectedBug bug = parts_.options.injected_bug;
  Index needed = source->index();
  if (KEELSON_INJECTED(bug == core::InjectedBug::kCheckpointAheadOfWal)) needed = Index();
  if (KEELSON_INJECTED(bug == core::InjectedBug::kCheckpointWaitsForWal)) needed = needed.next();
  const SavedIndex::Answer in_wal = parts_.saved_in_log.ask(needed);
  if (in_wal == SavedIndex::Answer::kNever) return {Outcome::kPostponed};
  if (in_wal == SavedIndex::Answer::kNotYet) {
    awaited_ = std::move(source);
    return {Outcome::kWaitsForWal};
  }

  const base::Lock lock(naming_);
  if (source->index() < adopted_ || sync_failed_ || suspended_) return {Outcome::kPostponed};
  KEELSON_CHECK(source->index() >= saved_index(), "the database file never goes back");
  return {Outcome::kDone, std::move(source), database_};
}

bool DatabaseWriter::is_current(const Database& database) {
  const base::Lock lock(naming_);
  return database_.get() == &database;
}

absl::Status DatabaseWriter::check_room_for_copy(const backends::CheckpointSource& source) const {
  return parts_.disk.check_room_for_copy(static_cast<uint64_t>(source.key_totals().bytes));
}

// False if somebody has removed the file, moved it away or put another in its place.
bool DatabaseWriter::has_name(const DatabaseFile& file) const {
  const absl::StatusOr<std::unique_ptr<base::File>> named =
      parts_.system.files.open(parts_.directory.database(), base::OpenMode::kRead, 0);
  // A lack of descriptors says nothing about the name.
  return named.ok() ? file.is_visible_in(**named) : base::errno_of(named.status()) != ENOENT;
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
              {"path", parts_.directory.database()},
              {"advice", "stop the program that changes the file"});
  file.set_contents(std::nullopt);
  return true;
}

// A backup by hard links keeps its content, unless that would stop the checkpoints.
bool DatabaseWriter::should_spare_link(const DatabaseFile& file,
                                       const backends::CheckpointSource& source) {
  const absl::StatusOr<uint64_t> names = file.rows()->file().names();
  if (names.ok() && *names <= 1) return false;
  if (!check_room_for_copy(source).ok()) {
    warn_of_torn_copies();
    return false;
  }
  KEELSON_LOG(parts_.system.logger, kWarn,
              "the database file has another hard link; writing a new one",
              {"path", parts_.directory.database()});
  return true;
}

void DatabaseWriter::warn_of_torn_copies() {
  const base::MonotonicTime now = parts_.system.clock.now();
  if (now < next_torn_warning_) return;
  next_torn_warning_ = now + std::chrono::minutes(1);
  KEELSON_LOG(parts_.system.logger, kWarn,
              "the disk is short of space, so the database file is changed although another "
              "process may be reading it; a copy that is made now may be torn, which keelson "
              "detects but etcdutl does not",
              {"path", parts_.directory.database()},
              {"advice", "free space, and back up with `etcdctl snapshot save`"});
}

absl::Status DatabaseWriter::prepare_record(const backends::CheckpointSource& source,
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

StepResult DatabaseWriter::check_failure(const PacedFile& paced, StepResult result) {
  if (!result.failed()) return result;
  // The descriptor still has the name that the file was created under.
  const std::string text = absl::StrReplaceAll(
      result.error.message(), {{parts_.directory.temp_database(), parts_.directory.database()}});
  if (paced.sync_failed()) {
    sync_failed_ = true;
    parts_.fatal("cannot sync the database file: " + text +
                 "; check the free space and the kernel log, then restart");
  }
  return {result.outcome, {result.error.code(), text}};
}

void DatabaseWriter::on_saved(const std::shared_ptr<Database>& database, Index index) {
  DatabaseFile& file = *database->file;
  last_saved_ = database;
  saved_index_ = index.value();
  note_size(file);
  const FileContents& contents = *file.contents();
  database->values->set_stored(file.rows(), contents.loadable_through.value_or(contents.revision));
  database->values->allow_removal_through(contents.revision);
  if (file.take_disregarded_reader()) warn_of_torn_copies();
}

// It leaves no room to the WAL, whose segments only a checkpoint can free.
DatabaseWriter::Append::Append(State its_state, const base::Clock& clock)
    : state(std::move(its_state)),
      started(clock.now()),
      paced(state.database->file->rows()->file(), kSyncEvery, std::nullopt, &clock) {}

StepResult DatabaseWriter::append(wal::SnapshotRecord* record,
                                  std::optional<uint64_t> piece_bytes) {
  if (append_ == nullptr) {
    StepResult begun = begin_append();
    if (!begun.done()) return begun;
  }
  const State& state = append_->state;
  StepResult result =
      append_->rows ? append_->rows->step(piece_bytes)
                    : StepResult::of(state.database->file->confirm(*state.source, append_->paced));
  if (result.outcome == Outcome::kPauses) return result;
  const std::unique_ptr<Append> ended = std::move(append_);
  return end_append(*ended, std::move(result), record);
}

StepResult DatabaseWriter::begin_append() {
  State state = take_state(Pin::kUnpinned);
  if (state.outcome != Outcome::kDone) return {state.outcome};
  const backends::CheckpointSource& source = *state.source;
  const std::shared_ptr<const crypt::Keys> keys = parts_.encryption.keys();
  DatabaseFile* file = state.database->file.get();
  cannot_grow_ = false;
  needs_rewrite_ = file == nullptr || is_overwritten(*state.database) ||
                   !file->can_append(source, *keys) || should_spare_link(*file, source);
  if (needs_rewrite_) return {Outcome::kNeedsRewrite};
  file->set_short_of_space(parts_.disk.level() >= DiskLevel::kShort);
  if (file->contents()->loadable_through && !is_compacting(source)) file->set_loadable_through({});
  append_ = std::make_unique<Append>(std::move(state), parts_.system.clock);
  const bool changed = source.index() != saved_index() || file->contents()->outdated;
  if (changed) append_->rows.emplace(*file, source, keys, append_->paced, parts_.log.synced_crc());
  return {};
}

StepResult DatabaseWriter::end_append(const Append& append, StepResult result,
                                      wal::SnapshotRecord* record) {
  cannot_grow_ = result.outcome == Outcome::kNoRoom;
  if (!result.done()) return check_failure(append.paced, std::move(result));
  const State& state = append.state;
  DatabaseFile& file = *state.database->file;
  {
    const base::Lock lock(naming_);
    if (database_ != state.database) return {Outcome::kPostponed};
    if (!has_name(file)) {
      KEELSON_LOG(parts_.system.logger, kWarn,
                  "the database file was removed or replaced; writing it again",
                  {"path", parts_.directory.database()},
                  {"advice", "stop the program that changes the file"});
      file.set_contents(std::nullopt);
      return {Outcome::kNeedsRewrite};
    }
    if (append.rows) grew_ = file.size() > saved_bytes_;
    on_saved(state.database, state.source->index());
  }
  if (append.rows) {
    const base::Duration took = parts_.system.clock.now() - append.started;
    parts_.metrics.checkpoint_sync_seconds.observe(base::seconds(append.paced.longest_sync()));
    parts_.metrics.checkpoint_seconds.observe(base::seconds(took));
  }
  return record == nullptr ? result : StepResult::of(prepare_record(*state.source, *record));
}

StepResult DatabaseWriter::begin_rewrite() {
  State pinned = take_state(Pin::kPinned);
  if (pinned.outcome != Outcome::kDone) return {pinned.outcome};
  replaced_.close_now(/*even_if_open=*/false);  // the new file may need the space
  const absl::Status room = check_room_for_copy(*pinned.source);
  if (!room.ok()) return StepResult::of(room);
  absl::StatusOr<std::unique_ptr<base::File>> created =
      parts_.system.files.open(parts_.directory.temp_database(), base::OpenMode::kCreate, 0600);
  if (!created.ok()) return StepResult::of(created.status());
  rewrite_ = {pinned.database, *std::move(created), parts_.system.clock.now(), nullptr};
  auto file = std::make_unique<DatabaseFile>(rewrite_->handle, parts_.directory.database(),
                                             parts_.options.min_evicted_value_bytes);
  rewrite_->copy = std::make_unique<DatabaseCopy>(std::move(file), std::move(pinned.source),
                                                  parts_.encryption.keys(),
                                                  parts_.disk.room_to_leave(), parts_.system.clock);
  return {};
}

StepResult DatabaseWriter::continue_rewrite(wal::SnapshotRecord& record) {
  DatabaseCopy& copy = *rewrite_->copy;
  if (copy.between_rounds()) {
    State next = take_state(Pin::kUnpinned);
    if (next.outcome != Outcome::kDone) return {next.outcome};
    if (next.database != rewrite_->database) return {Outcome::kPostponed};
    copy.catch_up_with(std::move(next.source));
  }
  StepResult result = copy.step(parts_.options.file_slack_bytes / 6, parts_.log.synced_crc());
  if (!is_current(*rewrite_->database)) return {Outcome::kPostponed};
  if (!result.done()) return result;
  if (copy.source().index() < saved_index()) return {Outcome::kMore};
  result = StepResult::of(prepare_record(copy.source(), record));
  return result.done() ? install_copy(record) : result;
}

StepResult DatabaseWriter::install_copy(const wal::SnapshotRecord& record) {
  const std::shared_ptr<Database>& database = rewrite_->database;
  const base::Lock lock(naming_);
  if (database_ != database || suspended_) return {Outcome::kPostponed};
  const absl::Status error =
      parts_.directory.install_database(parts_.directory.temp_database(), rewrite_->handle);
  if (!error.ok()) {
    // The old file may have lost its name, so nothing more is appended to it.
    if (database->file != nullptr) database->file->set_contents(std::nullopt);
    return StepResult::of(error);
  }
  if (database->file != nullptr) replaced_.add(database->file->rows(), parts_.system.clock.now());
  database->file = rewrite_->copy->release();
  cannot_grow_ = false;
  ++generation_;
  on_saved(database, record.index);
  return {};
}

StepResult DatabaseWriter::rewrite(wal::SnapshotRecord& record, bool optional) {
  const uint64_t bytes_before = saved_bytes_;
  StepResult result;
  if (!rewrite_) {
    result = begin_rewrite();
  } else if (optional && parts_.disk.level() >= DiskLevel::kLow) {
    result = StepResult::of(base::io_error(ENOSPC, "a copy of " + parts_.directory.database()));
  }
  if (result.done()) result = continue_rewrite(record);
  if (result.outcome == Outcome::kMore || result.suspended()) return result;
  if (!result.done()) {
    abandon_rewrite();
    return result;
  }
  const base::Duration took = parts_.system.clock.now() - rewrite_->started;
  parts_.metrics.checkpoint_sync_seconds.observe(base::seconds(rewrite_->copy->longest_sync()));
  parts_.metrics.checkpoint_seconds.observe(base::seconds(took));
  parts_.metrics.rewrites.add();
  KEELSON_LOG(parts_.system.logger, kInfo, "rewrote the database file",
              {"previous-bytes", bytes_before}, {"bytes", saved_bytes()}, {"took", took});
  rewrite_.reset();
  return result;
}

// Gives the space back, which the log may need.
void DatabaseWriter::abandon_rewrite() {
  awaited_.reset();
  if (!rewrite_) return;
  rewrite_.reset();
  (void)parts_.system.files.remove(parts_.directory.temp_database());
}

// Null unless this thread has saved the current state in it.
DatabaseFile* DatabaseWriter::current_file(std::shared_ptr<Database>& holder) {
  holder = last_saved_.lock();
  DatabaseFile* file = holder && is_current(*holder) ? holder->file.get() : nullptr;
  return file != nullptr && file->contents() != nullptr ? file : nullptr;
}

StepResult DatabaseWriter::reclaim(bool defragments) {
  const auto blocked = [this]() -> StepResult {
    awaited_.reset();
    return {Outcome::kBlocked,
            absl::FailedPreconditionError("the database file cannot be changed in place")};
  };
  std::shared_ptr<Database> database;
  DatabaseFile* file = current_file(database);
  if (file == nullptr) return blocked();
  const State state = take_state(Pin::kUnpinned);
  if (state.outcome != Outcome::kDone) return {state.outcome};
  if (state.database != database) return {Outcome::kPostponed};
  if (damaged()) return blocked();
  if (reclaimer_.busy() && is_overwritten(*database)) return blocked();
  PacedFile paced(file->rows()->file(), kSyncEvery);
  const uint64_t leaf_pages = file->contents()->pages.large.leaf_pages();
  // Under Kubernetes' fsGroup a reader is always assumed, so no defragmentation could succeed.
  const bool overrules_guess = defragments && file->is_only_assumed_shared();
  file->set_short_of_space(overrules_guess || parts_.disk.level() >= DiskLevel::kShort);
  StepResult result = check_failure(paced, reclaimer_.step(*file, *state.source, paced));
  if (absl::IsDataLoss(result.error)) request_verification();  // it may have been temporary
  const base::Lock lock(naming_);
  if (database_ != state.database || file->contents() == nullptr) return result;
  const uint64_t left = std::min(leaf_pages, file->contents()->pages.large.leaf_pages());
  parts_.metrics.reclaimed_bytes.add((leaf_pages - left) * bbolt::kPageSize);
  on_saved(database, saved_index());
  return result;
}

void DatabaseWriter::scrub() {
  const uint64_t generation = generation_;
  std::shared_ptr<Database> database;
  const DatabaseFile* file = current_file(database);
  const base::MonotonicTime now = parts_.system.clock.now();
  if (file == nullptr) {
    verification_requested_ = verifying_ = false;
    return;
  }
  if (verification_requested_ && !verifying_.exchange(true)) scrubber_.begin_pass(*file, now);
  verification_requested_ = false;
  const absl::StatusOr<bool> intact = scrubber_.step(*file, now);
  if (!intact.ok()) {
    if (std::exchange(damaged_generation_, generation) != generation) {
      KEELSON_LOG(parts_.system.logger, kError, "the database file is corrupt; writing it again",
                  {"path", parts_.directory.database()},
                  {"error", base::error_text(intact.status())}, {"advice", "check the disk"});
    }
    verifying_ = false;
  } else if (*intact) {
    damaged_generation_.reset();
    if (verifying_) ++generation_;
    verifying_ = false;
  }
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

bool DatabaseWriter::has_background_work() const {
  return verifying() || scrubber_.is_within_pass() || !replaced_.empty();
}

void DatabaseWriter::free_replaced() {
  if (replaced_.free_unused(parts_.system.clock.now(), parts_.disk.level() >= DiskLevel::kShort))
    warn_of_torn_copies();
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
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<base::File> file, base::open_to_lock(files, path));
  KEELSON_ASSIGN_OR_RETURN(const uint64_t size, file->size());
  KEELSON_ASSIGN_OR_RETURN(auto checkpoint, CheckpointFile::open(std::move(file)));
  const base::Lock lock(naming_);
  KEELSON_CHECK(index >= saved_index(), "the database file never goes back");
  adopted_ = index;
  database_ = std::move(next);
  database_->values->set_delays_removal(parts_.options.keep_database_current);
  KEELSON_RETURN_IF_ERROR(parts_.directory.install_database(path, checkpoint->file()));
  suspended_ = false;
  ++generation_;
  saved_index_ = index.value();
  saved_bytes_ = size;
  return checkpoint;
}

}  // namespace keelson::native
