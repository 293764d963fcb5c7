// Runs WalStorage on the thread `wal`, so that Raft does not wait for the disk
// (docs/decisions/0023-slow-disks.md).
//
// All that queues up during one round is written and synced together in the next. The queue admits
// only entries whose disk space is reserved, and no more than Raft keeps in memory anyway.
#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "api/base/mutex.h"
#include "backends/native/database/disk_budget.h"
#include "backends/native/entries/wal_storage.h"
#include "raft/node/inbox.h"
#include "raft/node/network.h"
#include "raft/node/storage.h"

namespace keelson::native {

// All outlive the queue's thread.
struct WalQueueParts {
  const NativeOptions& options;
  const NativeParts& system;
  WalStorage& storage;
  DiskBudget& disk;
  node::Network* network;            // null if there are no other members
  node::Inbox& inbox;                // to wake the log thread
  std::function<void()> on_written;  // at the end of each round, like a job
};

// Log thread only, except where noted. Space is in bytes, by WalStorage::space_for().
class WalQueue final : public node::Storage {
 public:
  explicit WalQueue(WalQueueParts parts) : parts_(std::move(parts)) {}
  ~WalQueue() override { stop(); }

  // While blocking, as at first, each call does its work before it returns, and the caller may use
  // the storage directly. Setting it waits for the queued work.
  void set_blocking(bool blocking);
  // Finishes the queued work, joins the thread, and blocks from then on.
  void stop();

  node::Space reserve(size_t entries, uint64_t bytes) override;
  // A state without `sync` is deferred to the next write.
  void save(node::Save save) override;
  std::optional<core::SaveMark> take_saved() override;
  void wake_when_saved() override;
  bool failed() const override { return parts_.storage.failed(); }

  // Writes a deferred hard state: at once if `now`, else at most once per heartbeat interval.
  // etcd's --force-new-cluster relies on the commit index in the WAL.
  void flush_hard_state(bool now);
  // Sets blocking, and calls WalStorage::restart_after(). `state` replaces a deferred one.
  absl::Status restart_after(const wal::SnapshotRecord& record, const core::HardState& state);
  // Runs `job` after the saves so far. It may use the storage, but not this queue.
  void run(node::Task job);
  // When the current round began, if there is one. Thread-safe.
  std::optional<base::MonotonicTime> busy_since() const;
  // Does the writes of a round, or its sync and the rest. False if there is no work.
  // REQUIRES: NativeOptions::stepped.
  bool step();

 private:
  struct Round {
    std::vector<core::Entry> entries;
    int64_t space = 0;
    bool sync = false, write_state = false;
    std::optional<core::SaveMark> mark;
    std::vector<core::Message> messages;
    std::vector<node::Task> jobs;
  };

  void submit();
  void serve();
  bool begin_round();
  void finish_round();
  void report_round();
  bool update_limit();
  bool claim(int64_t space) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  int64_t wanted_limit() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void send(std::vector<core::Message> messages) const;
  void wake_node() const;

  const WalQueueParts parts_;
  std::atomic<bool> blocking_{true};
  base::MonotonicTime state_flushed_at_;
  std::optional<Round> current_;  // belongs to the thread that has begun it

  mutable base::Mutex mutex_;
  std::condition_variable work_due_, idle_;
  Round next_ ABSL_GUARDED_BY(mutex_);
  core::HardState state_ ABSL_GUARDED_BY(mutex_);
  bool state_deferred_ ABSL_GUARDED_BY(mutex_) = false;
  bool due_ ABSL_GUARDED_BY(mutex_) = false;      // next_ has been submitted
  bool syncing_ ABSL_GUARDED_BY(mutex_) = false;  // current_ has a sync or a mark to report
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  std::optional<base::MonotonicTime> busy_since_ ABSL_GUARDED_BY(mutex_);
  std::optional<core::SaveMark> saved_ ABSL_GUARDED_BY(mutex_);
  bool wake_when_saved_ ABSL_GUARDED_BY(mutex_) = false;
  int64_t queued_ ABSL_GUARDED_BY(mutex_) = 0;   // in both rounds
  int64_t claimed_ ABSL_GUARDED_BY(mutex_) = 0;  // for the next save
  int64_t limit_ ABSL_GUARDED_BY(mutex_) = -1;   // of their sum; it is reserved on the disk
  std::optional<int64_t> wanted_ ABSL_GUARDED_BY(mutex_);   // a claim that did not fit
  std::optional<int64_t> refused_ ABSL_GUARDED_BY(mutex_);  // one that the disk had no room for
  std::unique_ptr<base::Thread> thread_;
};

}  // namespace keelson::native
