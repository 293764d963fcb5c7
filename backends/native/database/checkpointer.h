// The worker `checkpoint`. It takes the steps that planner.h chooses for the database file, and
// tends the WAL's segments in between.
//
// Order that makes a crash at any point safe: the database file is durable at index N, then the
// WAL's snapshot record N is durable, then segments below N are removed. So the file's index is
// always at or above the newest snapshot record's, as etcd requires.
//
// A step may be suspended, for one of two reasons. No other step begins meanwhile.
//
//   It waits for the WAL   The store's state is ahead of it. SavedIndex calls wake().
//   It pauses              See checkpoint_pace.h. The pause ends by itself, or with a wake().
#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <vector>

#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/base/mutex.h"
#include "api/base/worker.h"
#include "backends/native/database/database_writer.h"
#include "backends/native/database/planner.h"
#include "backends/native/entries/reencryption.h"
#include "backends/native/entries/segment_keeper.h"
#include "backends/native/space/disk_ledger.h"
#include "raft/wal/wal.h"

namespace keelson::native {

// The references outlive the checkpointer. The functions are thread-safe and do not block.
struct CheckpointParts {
  const NativeOptions& options;
  const NativeParts& system;
  const Directory& directory;
  DatabaseWriter& database;
  DiskLedger& disk;
  wal::Wal& files;  // only the methods that allow another thread
  std::function<Index()> store_applied;
  // The WAL should record this checkpoint.
  std::function<void(wal::SnapshotRecord)> on_checkpoint;
  // A checkpoint found no room, so the WAL should free what it can.
  std::function<void()> on_no_room;
  // The file is damaged, and cannot be rewritten.
  std::function<void()> on_damage;
};

class Checkpointer {
 public:
  Checkpointer(CheckpointParts parts, ReencryptionParts reencryption);
  ~Checkpointer() { stop(); }

  // --- For the owner, on one thread at a time ---

  void start();
  // Finishes a checkpoint that has begun, and gives up a rewrite. REQUIRES: SavedIndex is closed.
  void stop();
  // Saves and records a checkpoint now, and logs a failure. kPostponed if the store's state cannot
  // be had or is ahead of the WAL. REQUIRES: the worker does not run.
  StepResult save();
  // Brings the file up to `committed`, waiting a bounded time for the store. REQUIRES: after
  // stop().
  void save_at_stop(Index committed);

  // --- Thread-safe ---

  void wake() { worker_.wake(); }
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
  // One of the planner's rounds.
  struct Round {
    bool reencrypt = false;  // re-encryption waits for a rewrite
    bool more = false;       // another round is due at once
  };
  // One of the planner's steps, which lasts for several calls if it is suspended.
  struct CurrentStep {
    Planner::Step planned;
    bool replacing = false;       // it is a part of a rewrite or a defragmentation
    bool serves_request = false;  // of the store, which came before it began
  };

  base::Duration work();
  Round begin_round();
  Task choose_task();
  base::Duration idle_time();
  bool try_to_rest();
  bool has_nothing_to_watch() const;
  void measure_disk();

  void begin_step(Task task);
  StepResult continue_step();
  StepResult run_whole_step(Task task);
  StepResult perform(const CurrentStep& step);
  StepResult append(const CurrentStep& step);
  std::optional<uint64_t> piece_bytes(const CurrentStep& step);
  StepResult rewrite(const CurrentStep& step);
  StepResult reclaim(Task task);
  void on_saved(base::MonotonicTime started, wal::SnapshotRecord* record);
  void on_failed(const StepResult& result, bool needed);
  void take_room_from_wal();
  void take_defragmentations();
  void end_defragmentations(const StepResult& result);
  base::MonotonicTime now() const { return parts_.system.clock.now(); }

  const CheckpointParts parts_;

  // The worker's, and the owner's while that does not run.
  Planner planner_;
  SegmentKeeper segments_;
  Reencryption reencryption_;
  std::optional<Round> round_;
  std::optional<CurrentStep> step_;
  std::vector<Defragmentation> serving_;  // by the rewrite that is under way, or the next
  uint64_t wal_bytes_seen_ = 0;           // at the end of the last round

  std::atomic<base::MonotonicTime> current_at_{now()};  // of the file
  std::atomic<bool> requested_{false};
  std::atomic<bool> resting_{false};  // the worker sleeps for long, so a write has to wake it

  base::Mutex mutex_;
  bool running_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<Defragmentation> asked_ ABSL_GUARDED_BY(mutex_);

  base::Worker worker_;
};

}  // namespace keelson::native
