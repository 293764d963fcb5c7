// Does the I/O of the rounds that wal_rounds.h describes, so that Raft does not wait for the disk
// (docs/decisions/0023-slow-disks.md).
//
// The rounds run in one of two places:
//
//   on the worker `wal`   Each call returns at once. A round takes two steps: the write, and then
//                         the sync with the rest.
//   inline                As at first. Each call does its round before it returns, and the caller
//                         may use the storage directly between calls.
//
// The queue admits only entries whose disk space is allocated, and no more than Raft keeps in
// memory anyway.
#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <vector>

#include "api/base/mutex.h"
#include "api/base/worker.h"
#include "backends/native/entries/wal_rounds.h"
#include "backends/native/entries/wal_storage.h"
#include "backends/native/space/disk_ledger.h"
#include "raft/node/inbox.h"
#include "raft/node/network.h"
#include "raft/node/storage.h"

namespace keelson::native {

// All outlive the queue's worker.
struct WalQueueParts {
  const NativeOptions& options;
  const NativeParts& system;
  WalStorage& storage;
  DiskLedger& disk;
  node::Network* network;            // null if there are no other members
  node::Inbox& inbox;                // to wake the log thread
  std::function<void()> on_written;  // in each round, as its last job
};

// Log thread only, except where noted.
class WalQueue final : public node::Storage {
 public:
  explicit WalQueue(WalQueueParts parts);
  ~WalQueue() override { stop(); }

  // Changing to inline first finishes the queued work, and so waits for the disk.
  void set_inline(bool wanted);
  // Changes to inline for good, and ends the worker.
  void stop();

  node::Space reserve(size_t entries, uint64_t bytes) override;
  // A state without `sync` is deferred to the next write.
  void save(node::Save save) override;
  std::optional<core::SaveMark> take_saved() override;
  void wake_when_saved() override;
  absl::Status failure() const override;

  // Writes a deferred hard state, without a sync. etcd's --force-new-cluster relies on the commit
  // index in the WAL.
  void flush_hard_state();
  // Likewise, but at most once per heartbeat interval.
  void flush_hard_state_if_due();
  // Changes to inline, and calls WalStorage::restart_after(). `state` replaces a deferred one.
  absl::Status restart_after(const wal::SnapshotRecord& record, const core::HardState& state);
  // Runs `job` after the saves so far. It may use the storage, but not this queue.
  void run(node::Task job);
  // When the current round began, if there is one. Thread-safe.
  std::optional<base::MonotonicTime> busy_since() const;

 private:
  enum class Place : uint8_t { kInline, kWorker, kInlineForGood };

  bool runs_inline() const { return place_ != Place::kWorker; }
  base::MonotonicTime now() const { return parts_.system.clock.now(); }
  void start_due_round();
  void finish_rounds();
  base::Duration step_on_worker();

  bool step() ABSL_EXCLUSIVE_LOCKS_REQUIRED(io_mutex_);
  bool write() ABSL_EXCLUSIVE_LOCKS_REQUIRED(io_mutex_);
  void sync() ABSL_EXCLUSIVE_LOCKS_REQUIRED(io_mutex_);
  void finish() ABSL_EXCLUSIVE_LOCKS_REQUIRED(io_mutex_);
  void allocate_ahead() ABSL_EXCLUSIVE_LOCKS_REQUIRED(io_mutex_);
  WalRounds::Room room() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(io_mutex_);

  void send(std::vector<core::Message> messages) const;
  void wake_node() const;

  const WalQueueParts parts_;
  std::atomic<Place> place_{Place::kInline};  // changed by the log thread
  base::MonotonicTime state_flushed_at_;

  // Held during a step of a round, so it stands for the right to use the storage.
  base::Mutex io_mutex_;
  // Never held during I/O. It is taken after io_mutex_.
  mutable base::Mutex mutex_;
  WalRounds rounds_ ABSL_GUARDED_BY(mutex_);
  base::Worker worker_;
};

}  // namespace keelson::native
