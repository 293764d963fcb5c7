// The checkpoint thread of the native log: spare segments, database files, and segments that are
// not needed any more.
//
// A checkpoint is etcd's database file, written whole beside the running log. Order that makes a
// crash at any point safe: database file at index N durable and renamed into place, then the WAL's
// snapshot record N durable, then segments below N removed. So the file's index is always at or
// above the newest snapshot record's, as etcd requires.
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
#include "backends/log.h"
#include "backends/native/checkpoint_file.h"
#include "backends/native/checkpoint_schedule.h"
#include "backends/native/directory.h"
#include "backends/native/log_metrics.h"
#include "backends/native/paced_file.h"
#include "backends/native/sealing.h"
#include "raft/wal/wal.h"

namespace keelson::native {

struct CheckpointParts {
  const NativeOptions& options;
  const NativeParts& system;
  LogMetrics& metrics;
  Directory& directory;
  Sealing& sealing;
  wal::Wal& files;  // only what another thread may call
  backends::LogListener& listener;
  // What the log's thread has to do, soon: note a saved checkpoint; begin a new segment.
  std::function<void(wal::SnapshotRecord)> saved;
  std::function<void()> end_segment;
  std::function<Index()> applied;
  std::function<bool()> has_leader;
};

// Thread-safe but for start(), stop(), save() and save_at_stop().
class Checkpointer {
 public:
  // `saved_index`, `saved_bytes`: of the database file that is there; `behind`: of the log since
  // then.
  Checkpointer(CheckpointParts parts, Index saved_index, uint64_t saved_bytes, uint64_t behind);
  ~Checkpointer() { stop(); }

  // Writes a checkpoint now, and logs a failure. EAGAIN: the state cannot be had at the moment.
  // REQUIRES: the thread does not run, or is the caller.
  base::IoError save();
  // Brings the file up to `committed`, waiting a bounded time for the store. REQUIRES: after
  // stop().
  void save_at_stop(Index committed);
  // A state that came from another member, as Directory::received(), is the checkpoint from now on;
  // `out` reads it. "" or what is wrong. From the log's thread.
  std::string adopt(Index index, std::unique_ptr<CheckpointFile>& out);
  void start();
  void stop();
  // What the thread would do now. REQUIRES: NativeOptions::stepped.
  void step();

  // The log has so many more bytes.
  void log_grew(uint64_t bytes);
  // Segments were given up.
  void released();
  // Writes a checkpoint, which is as large as the data is now and lets the log go before it.
  void reclaim(base::Done<model::Error> done);
  uint64_t saved_bytes() const { return saved_bytes_; }
  // As backends::LogStatus has it.
  std::optional<base::MonotonicTime> unsaved_since() const;

 private:
  // A wish for a checkpoint that is begun after it.
  struct Reclaim {
    base::MonotonicTime asked;
    base::Done<model::Error> done;
  };
  // What one round of the thread does beside checkpoints that are due.
  struct Wishes {
    uint64_t grown = 0;   // by which the log has grown, about
    bool remove = false;  // a segment
    std::vector<Reclaim> reclaims;
  };

  void run();
  void run_once();
  Wishes take_wishes() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void grant(Wishes wishes);
  uint64_t limit() const;
  bool due() const { return behind_ > limit(); }
  bool has_work() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return grown_ > 0 || released_ || !reclaims_.empty() || due();
  }
  void prepare_spare(uint64_t at_most);
  bool remove_segment();  // true: there are more to remove
  void save_if_old();
  base::IoError replace_database();
  base::IoError write(const backends::CheckpointSource& source, std::unique_ptr<base::File>& file,
                      uint64_t& size);
  base::IoError name(const std::string& path, std::unique_ptr<base::File> file, Index index);
  std::optional<RoomToLeave> room_to_leave() const;
  void reclaim_now(std::vector<Reclaim> asked);
  void conform();

  const CheckpointParts parts_;
  uint64_t refused_ = 0;  // so many bytes of the log go by without a spare, after a failure
  CheckpointSchedule schedule_;
  std::atomic<base::MonotonicTime> current_at_{parts_.system.clock.now()};  // of the file
  std::atomic<uint64_t> saved_index_, saved_bytes_;
  std::atomic<uint64_t> behind_;  // bytes of the log since the last checkpoint was begun

  base::Mutex naming_;  // of the database file
  Index adopted_ ABSL_GUARDED_BY(naming_);
  base::Mutex mutex_;
  std::condition_variable wake_;
  bool running_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t grown_ ABSL_GUARDED_BY(mutex_) = 0;
  bool released_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<Reclaim> reclaims_ ABSL_GUARDED_BY(mutex_);
  std::unique_ptr<base::Thread> thread_;
};

}  // namespace keelson::native
