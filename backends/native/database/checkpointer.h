// The checkpoint thread of the native log: spare segments, the database file, and segments that are
// not needed any more.
//
// Order that makes a crash at any point safe: the database file is durable at index N, then the
// WAL's snapshot record N is durable, then segments below N are removed. So the file's index is
// always at or above the newest snapshot record's, as etcd requires.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/base/mutex.h"
#include "api/base/threads.h"
#include "backends/native/database/checkpoint_schedule.h"
#include "backends/native/database/database_writer.h"
#include "backends/native/database/disk_budget.h"
#include "raft/wal/wal.h"

namespace keelson::native {

struct CheckpointParts {
  const NativeOptions& options;
  const NativeParts& system;
  Directory& directory;
  LogEncryption& encryption;
  DatabaseWriter& database;
  wal::Wal& files;  // only the methods that allow another thread
  // Requests to the log thread: record a saved checkpoint; start a new segment; propose empty
  // entries until the log reaches an index.
  std::function<void(wal::SnapshotRecord)> saved;
  std::function<void()> end_segment;
  std::function<void(Index)> extend_log;
  std::function<Index()> applied;
  std::function<bool()> has_leader;
  std::function<void()> on_damage;  // the file is damaged, and cannot be rewritten
};

// Thread-safe but for start(), stop(), save() and save_at_stop().
class Checkpointer {
 public:
  // `behind` is the size of the WAL after the existing database file.
  Checkpointer(CheckpointParts parts, uint64_t behind);
  ~Checkpointer() { stop(); }

  // Saves and records a checkpoint now, and logs a failure. EAGAIN: the state is temporarily
  // unavailable. REQUIRES: the thread does not run, or is the caller.
  base::IoError save() { return save(/*record=*/true); }
  // Brings the file up to `committed`, waiting a bounded time for the store. REQUIRES: after
  // stop().
  void save_at_stop(Index committed);
  void start();
  void stop();
  // What the thread would do now. REQUIRES: NativeOptions::stepped.
  void step();

  // Reports that `bytes` were appended to the WAL.
  void log_grew(uint64_t bytes);
  // Reports that segments were released and can be removed.
  void released();
  // See backends::ValueStore::request_store().
  void request_checkpoint();
  // Rewrites the database file without its unused pages, or does the same in place if the disk has
  // no room for a copy. Lets older segments be removed.
  void defragment(base::Done<model::Error> done);
  // See backends::LogStatus.
  std::optional<base::MonotonicTime> unsaved_since() const;
  // See DiskBudget.
  backends::DiskSpace disk_space() const { return disk_.space(wal_bytes_); }
  int64_t disk_room() const { return disk_.left(wal_bytes_); }
  bool has_spare_room() const { return disk_.has_spare_room(wal_bytes_); }

 private:
  // How long a request waits for a state that is unavailable.
  static constexpr base::Duration kStateTimeout = std::chrono::minutes(1);

  // A request for a rewrite that starts after `asked`.
  struct Defragmentation {
    base::MonotonicTime asked;
    base::Done<model::Error> done;
  };

  void run();
  void run_once();
  void wake();
  void measure_disk();
  void tend_segments();
  void prepare_spare(uint64_t at_most, bool zero_fill);
  bool remove_segment();  // true: there are more to remove

  void save_if_due();
  base::IoError save(bool record);
  base::IoError rewrite();
  base::IoError rewrite_and_log();
  bool while_rewriting();
  void on_saved(base::MonotonicTime started, uint64_t wal_bytes, wal::SnapshotRecord* record);
  void on_failed(const base::IoError& error);
  void log_failure(const base::IoError& error) const;
  void remove_old_snapshots(Index saved);

  void rewrite_if_useful();
  absl::Status reclaim_step();
  void reclaim_space();
  base::IoError defragment_in_place();
  void defragment_now();
  void reencrypt();
  // These return what re-encryption is then doing or waiting for.
  std::string take_step(LogEncryption::Step step, bool begins);
  std::string commit_segment_start();
  std::string rewrite_with_current_keys();

  const CheckpointParts parts_;
  CheckpointSchedule schedule_;
  DiskBudget disk_{parts_.system.files, parts_.directory, parts_.options.segment_bytes};
  uint64_t saved_wal_bytes_ = 0;  // wal_bytes_ at the last checkpoint
  uint64_t tended_bytes_;         // wal_bytes_ at the last tend_segments()
  uint64_t spare_retry_at_ = 0;   // wal_bytes_ at which a failed preallocation is retried
  bool rewriting_ = false;        // checkpoints are only appended meanwhile
  base::MonotonicTime next_waste_check_, next_reclaim_, next_rewrite_, next_optional_rewrite_;
  base::MonotonicTime next_shared_warning_;
  absl::Status reencryption_status_;    // of the last step, so that a lasting error is logged once
  base::MonotonicTime next_extension_;  // when extend_log may be asked for again
  std::string rewrite_error_;           // of the last rewrite, if that failed
  std::atomic<base::MonotonicTime> current_at_{parts_.system.clock.now()};  // of the file
  std::atomic<uint64_t> wal_bytes_;       // since the database file that the start found
  std::atomic<uint64_t> wal_batches_{0};  // since the last tend_segments()
  std::atomic<bool> requested_{false}, released_{false}, stopping_{false};

  base::Mutex mutex_;
  std::condition_variable wake_;
  bool running_ ABSL_GUARDED_BY(mutex_) = false;
  bool woken_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<Defragmentation> defragmentations_ ABSL_GUARDED_BY(mutex_);
  std::unique_ptr<base::Thread> thread_;
};

}  // namespace keelson::native
