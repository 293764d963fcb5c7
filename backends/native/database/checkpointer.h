// The checkpoint thread of the native log. It takes the steps that planner.h chooses for the
// database file, and tends the WAL's segments in between.
//
// Order that makes a crash at any point safe: the database file is durable at index N, then the
// WAL's snapshot record N is durable, then segments below N are removed. So the file's index is
// always at or above the newest snapshot record's, as etcd requires.
#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/base/mutex.h"
#include "api/base/threads.h"
#include "backends/native/database/database_writer.h"
#include "backends/native/database/disk_budget.h"
#include "backends/native/database/planner.h"
#include "backends/native/entries/reencryption.h"
#include "backends/native/entries/segment_keeper.h"
#include "raft/wal/wal.h"

namespace keelson::native {

// The log's side. Thread-safe and non-blocking.
class CheckpointListener {
 public:
  virtual Index store_applied() const = 0;
  // The WAL should record this checkpoint.
  virtual void on_checkpoint(wal::SnapshotRecord record) = 0;
  // A checkpoint found no room, so the WAL should free what it can.
  virtual void on_no_room() = 0;
  // The file is damaged, and cannot be rewritten.
  virtual void on_damage() = 0;

 protected:
  ~CheckpointListener() = default;
};

// All outlive the checkpointer.
struct CheckpointParts {
  const NativeOptions& options;
  const NativeParts& system;
  const Directory& directory;
  DatabaseWriter& database;
  DiskBudget& disk;
  wal::Wal& files;  // only the methods that allow another thread
  CheckpointListener& listener;
};

// Thread-safe but for start(), stop(), step(), save() and save_at_stop().
class Checkpointer {
 public:
  Checkpointer(const CheckpointParts& parts, ReencryptionParts reencryption);
  ~Checkpointer() { stop(); }

  // Saves and records a checkpoint now, and logs a failure. REQUIRES: the thread does not run.
  StepResult save();
  // Brings the file up to `committed`, waiting a bounded time for the store. REQUIRES: after
  // stop().
  void save_at_stop(Index committed);
  void start();
  void stop();
  // One round of the thread. Returns whether another is due at once.
  // REQUIRES: NativeOptions::stepped.
  bool step();

  // Reports that `bytes` were appended to the WAL, which ends with entry `last`.
  void log_grew(uint64_t bytes, Index last);
  // Reports that segments were released and can be removed.
  void released();
  // See backends::ValueStore::request_store().
  void request_checkpoint();
  // Rewrites the database file without its unused pages, or does the same in place if the disk has
  // no room for a copy. Lets older segments be removed.
  void defragment(base::Done<model::Error> done);
  // See backends::LogStatus.
  std::optional<base::MonotonicTime> unsaved_since() const;

 private:
  using Task = Planner::Task;
  struct Defragmentation {
    base::MonotonicTime asked;
    base::Done<model::Error> done;
  };

  void run();
  void wake();
  bool run_round();
  void measure_disk();
  StepResult perform(Task task);
  StepResult append(bool record);
  StepResult rewrite();
  StepResult reclaim(Task task);
  void on_saved(base::MonotonicTime started, wal::SnapshotRecord* record);
  void on_failed(const StepResult& result, bool needed);
  void take_room_from_wal();
  void take_defragmentations();
  void end_defragmentations(const StepResult& result);

  const CheckpointParts parts_;
  Planner planner_;
  SegmentKeeper segments_;
  Reencryption reencryption_;
  std::vector<Defragmentation> serving_;  // by the rewrite that is under way, or the next
  std::atomic<base::MonotonicTime> current_at_{parts_.system.clock.now()};  // of the file
  std::atomic<bool> requested_{false};

  base::Mutex mutex_;
  std::condition_variable wake_;
  bool running_ ABSL_GUARDED_BY(mutex_) = false;
  bool woken_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<Defragmentation> asked_ ABSL_GUARDED_BY(mutex_);
  std::unique_ptr<base::Thread> thread_;
};

}  // namespace keelson::native
