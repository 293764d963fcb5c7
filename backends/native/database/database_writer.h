// Saves the store's state in member/snap/db, by changing the file in place or by replacing it.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "api/base/mutex.h"
#include "backends/contract/log.h"
#include "backends/native/database/checkpoint_append.h"
#include "backends/native/database/checkpoint_file.h"
#include "backends/native/database/database.h"
#include "backends/native/database/database_copy.h"
#include "backends/native/database/reclaimer.h"
#include "backends/native/database/replaced_files.h"
#include "backends/native/database/saved_index.h"
#include "backends/native/database/scrubber.h"
#include "backends/native/entries/log_encryption.h"
#include "backends/native/log_metrics.h"
#include "backends/native/startup/directory.h"
#include "raft/wal/wal.h"

namespace keelson::native {

// The references outlive the writer.
struct DatabaseWriterParts {
  const NativeOptions& options;
  const NativeParts& system;
  LogMetrics& metrics;
  Directory& directory;
  LogEncryption& encryption;
  backends::LogListener& listener;
  const DiskLedger& disk;
  const wal::Wal& log;
  SavedIndex& saved_in_log;
  // A sync of the database file has failed, so the process must end.
  std::function<void(std::string)> fatal;
};

// One thread at a time, unless noted. planner.h chooses among its steps.
//
// append(), rewrite() and reclaim() need a state of the store that the WAL has saved too. They keep
// the one that they first got and return kWaitsForWal, since a newer one might always be ahead.
class DatabaseWriter {
 public:
  // `saved_index` and `saved_bytes` describe the existing file.
  DatabaseWriter(DatabaseWriterParts parts, std::shared_ptr<Database> database, Index saved_index,
                 uint64_t saved_bytes);

  // Saves a checkpoint in the file. With `record`, it also prepares for the WAL's record of the
  // checkpoint, and fills that in. `piece_bytes` is as for CheckpointAppend::step().
  StepResult append(wal::SnapshotRecord* record, std::optional<uint64_t> piece_bytes);
  // Writes the next part of a new file. The last step installs it and fills in `record`. Any result
  // but kMore ends the rewrite. An `optional` one gives up rather than cause NOSPACE.
  StepResult rewrite(wal::SnapshotRecord& record, bool optional);
  void abandon_rewrite();
  // Runs Reclaimer::step(). `defragments`: a client waits for it, and no copy fits on the disk.
  StepResult reclaim(bool defragments);
  // Makes the next calls of reclaim() do what a rewrite would.
  void begin_defragmentation() { reclaimer_.defragment(); }
  // Continues to verify the file.
  void scrub();
  // From scrub() finding that until the file is replaced or found intact.
  bool damaged() const { return damaged_generation_ == generation_.load(); }
  // Whether scrub() or free_replaced() has work that goes on without a write.
  bool has_background_work() const;
  // Thread-safe. Has scrub() verify the whole file now. If it is intact, generation() changes.
  void request_verification() { verification_requested_ = true; }
  bool verifying() const { return verification_requested_ || verifying_; }  // thread-safe
  // As of the last change.
  DiskLedger::File usage() const {
    return {saved_index(), reusable_bytes_, rows_, cannot_grow_, grew_};
  }
  // Tells the store whether saving fails, so that it does not wait in vain.
  void set_failing(bool failing);
  // See ReplacedFiles.
  void free_replaced();
  void close_replaced() { replaced_.close_now(/*even_if_open=*/true); }

  // Thread-safe. Makes the snapshot at Directory::received(index) the database file of `next`, and
  // returns a reader of it.
  absl::StatusOr<std::unique_ptr<CheckpointFile>> adopt(Index index,
                                                        std::shared_ptr<Database> next);
  // Thread-safe. While suspended, the state counts as unavailable. adopt() ends that.
  void suspend(bool suspended);
  // Thread-safe. Frees the space of the file, whose values are lost. Fails if that would free
  // nothing. REQUIRES: suspended.
  absl::Status discard();
  // Thread-safe. How often the file has been replaced, or found intact on request.
  uint64_t generation() const { return generation_; }
  Index saved_index() const { return Index(saved_index_); }  // thread-safe
  uint64_t saved_bytes() const { return saved_bytes_; }      // thread-safe

 private:
  // A state and the database that it belongs to. Both are null unless `outcome` is kDone.
  struct State {
    Outcome outcome = Outcome::kDone;  // otherwise kPostponed or kWaitsForWal
    std::unique_ptr<backends::CheckpointSource> source = nullptr;
    std::shared_ptr<Database> database = nullptr;
  };
  enum class Pin : uint8_t { kUnpinned, kPinned };  // see backends::LogListener::checkpoint()
  // From the first call of append() for a checkpoint to the last.
  struct Append {
    Append(State its_state, const base::Clock& clock);
    const State state;
    const base::MonotonicTime started;
    PacedFile paced;
    std::optional<CheckpointAppend> rows;  // none if the file has this state already
  };

  State take_state(Pin pin);
  DatabaseFile* current_file(std::shared_ptr<Database>& holder);
  void note_size(const DatabaseFile& file);
  StepResult check_failure(const PacedFile& paced, StepResult result);
  bool is_current(const Database& database);
  absl::Status check_room_for_copy(const backends::CheckpointSource& source) const;
  bool has_name(const DatabaseFile& file) const;
  bool is_overwritten(Database& database);
  bool should_spare_link(const DatabaseFile& file, const backends::CheckpointSource& source);
  void warn_of_torn_copies();
  absl::Status prepare_record(const backends::CheckpointSource& source,
                              wal::SnapshotRecord& record) const;
  StepResult begin_append();
  StepResult end_append(const Append& append, StepResult result, wal::SnapshotRecord* record);
  StepResult begin_rewrite();
  StepResult continue_rewrite(wal::SnapshotRecord& record);
  StepResult install_copy(const wal::SnapshotRecord& record);
  void on_saved(const std::shared_ptr<Database>& database, Index index)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(naming_);

  const DatabaseWriterParts parts_;
  std::atomic<uint64_t> saved_index_, saved_bytes_, generation_{0};
  uint64_t reusable_bytes_ = 0, rows_ = 0;
  struct Rewrite {
    std::shared_ptr<Database> database;
    std::shared_ptr<base::File> handle;
    base::MonotonicTime started;
    std::unique_ptr<DatabaseCopy> copy;
  };
  std::optional<Rewrite> rewrite_;
  std::unique_ptr<Append> append_;
  std::unique_ptr<backends::CheckpointSource> awaited_;  // by a step that waits for the WAL
  ReplacedFiles replaced_;
  base::MonotonicTime next_torn_warning_;
  bool sync_failed_ = false;
  bool needs_rewrite_ = false, cannot_grow_ = false, grew_ = false;  // by the last append()
  std::weak_ptr<Database> last_saved_;                               // so it is not being loaded
  Scrubber scrubber_;
  std::atomic<bool> verification_requested_{false}, verifying_{false};
  Reclaimer reclaimer_{parts_.options, parts_.system.clock, parts_.disk};
  std::optional<uint64_t> damaged_generation_;

  base::Mutex naming_;  // of the database file
  std::shared_ptr<Database> database_ ABSL_GUARDED_BY(naming_);
  Index adopted_ ABSL_GUARDED_BY(naming_);
  bool suspended_ ABSL_GUARDED_BY(naming_) = false;
};

}  // namespace keelson::native
