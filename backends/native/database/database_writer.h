// Saves the store's state in member/snap/db, by changing the file in place or by replacing it.
#pragma once

#include <atomic>
#include <cerrno>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "api/base/mutex.h"
#include "backends/contract/log.h"
#include "backends/native/database/checkpoint_file.h"
#include "backends/native/database/database.h"
#include "backends/native/database/reclaimer.h"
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
  // A sync of the database file has failed, so the process must end.
  std::function<void(std::string)> fatal;
};

// One thread at a time, unless noted. EAGAIN: the state is temporarily unavailable.
class DatabaseWriter {
 public:
  // The error code of append() when only rewrite() can save the state.
  static constexpr int kCannotAppend = ESTALE;

  // `saved_index` and `saved_bytes` describe the existing file.
  DatabaseWriter(DatabaseWriterParts parts, std::shared_ptr<Database> database, Index saved_index,
                 uint64_t saved_bytes);

  // With `record`, these two also prepare for the WAL's record of the checkpoint, and fill it in.
  // `urgent` is as for PacedFile::start_slowly().
  base::IoError append(wal::SnapshotRecord* record, std::function<bool()> urgent);
  // `go_on` is called every few megabytes, and may call append(). False ends it with ECANCELED.
  base::IoError rewrite(wal::SnapshotRecord& record, absl::FunctionRef<bool()> go_on);
  // Runs Reclaimer::step(). Unavailable: append() must come first.
  absl::Status reclaim(const Reclaimer::Disk& disk);
  Reclaimer& reclaimer() { return reclaimer_; }
  // Whether a rewrite() is worthwhile because the file's unused pages cannot be reused.
  bool wasteful();
  // Continues to verify the file. True from finding it damaged until it is replaced or found
  // intact.
  bool scrub();
  // Thread-safe. Has scrub() verify the whole file now. If it is intact, generation() changes.
  void request_verification() { verification_requested_ = true; }
  bool verifying() const { return verification_requested_ || verifying_; }  // thread-safe
  // As of the last change: the bytes of the file that can be written again, and its rows.
  uint64_t reusable_bytes() const { return reusable_bytes_; }
  uint64_t rows() const { return rows_; }
  // Tells the store whether saving fails, so that it does not wait in vain.
  void set_failing(bool failing);
  // Closes replaced files that no reader uses any more. That can take long, so no reader should.
  void close_replaced();
  // The same, without waiting until their space can be freed in steps. It may delay WAL syncs.
  void close_replaced_at_once();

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
  // A state and the database that it belongs to. Both are null if there is none to be had.
  struct State {
    std::unique_ptr<backends::CheckpointSource> source;
    std::shared_ptr<Database> database;
  };

  State with_database(std::unique_ptr<backends::CheckpointSource> source);
  DatabaseFile* current_file(std::shared_ptr<Database>& holder);
  void note_size(const DatabaseFile& file);
  void note_damage(const DatabaseFile& file, const absl::Status& error);
  void check_sync(const PacedFile& paced, const std::string& error);
  bool is_current(const Database& database);
  std::optional<RoomToLeave> room_to_leave() const;
  base::IoError check_room(uint64_t bytes) const;
  bool has_name(const DatabaseFile& file) const;
  bool is_overwritten(Database& database);
  bool is_linked(const DatabaseFile& file);
  base::IoError prepare_record(const backends::CheckpointSource& source,
                               wal::SnapshotRecord& record) const;
  base::IoError fill(DatabaseFile& file, const State& pinned,
                     std::unique_ptr<backends::CheckpointSource>& newest,
                     absl::FunctionRef<bool()> go_on);
  base::IoError write_and_rename(const State& pinned, wal::SnapshotRecord& record,
                                 absl::FunctionRef<bool()> go_on);
  void on_saved(const State& state, Index index) ABSL_EXCLUSIVE_LOCKS_REQUIRED(naming_);

  const DatabaseWriterParts parts_;
  std::atomic<uint64_t> saved_index_, saved_bytes_, generation_{0};
  uint64_t reusable_bytes_ = 0, rows_ = 0;
  struct Replaced {
    std::shared_ptr<values::RowFile> rows;
    base::MonotonicTime since;
  };
  std::vector<Replaced> replaced_;
  bool linked_ = false;  // at the last look
  bool sync_failed_ = false;
  bool needs_rewrite_ = false;          // the result of the last append()
  std::weak_ptr<Database> last_saved_;  // so it is not being loaded
  Scrubber scrubber_;
  std::atomic<bool> verification_requested_{false}, verifying_{false};
  Reclaimer reclaimer_{parts_.options, parts_.system.clock};
  std::weak_ptr<values::RowFile> damaged_;

  base::Mutex naming_;  // of the database file
  std::shared_ptr<Database> database_ ABSL_GUARDED_BY(naming_);
  Index adopted_ ABSL_GUARDED_BY(naming_);
  bool suspended_ ABSL_GUARDED_BY(naming_) = false;
};

}  // namespace keelson::native
