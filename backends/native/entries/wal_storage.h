// Raft's stable storage on top of the WAL. It encrypts entries and records metrics. A failed write
// or sync is fatal: it is logged and NativeOptions::fatal is called, and all later writes fail.
#pragma once

#include <memory>
#include <optional>
#include <span>

#include "absl/status/status.h"
#include "backends/native/entries/log_encryption.h"
#include "backends/native/log_metrics.h"
#include "backends/native/options.h"
#include "raft/node/storage.h"
#include "raft/wal/wal.h"

namespace keelson::native {

struct WalStorageParts {
  const NativeOptions& options;
  const NativeParts& system;
  LogMetrics& metrics;
  LogEncryption& encryption;
};

// Log thread only, except for the methods of files() that allow another thread.
class WalStorage final : public node::Storage {
 public:
  // The objects in `parts` outlive it. `state` is the WAL's last hard state, and `recorded` the
  // last checkpoint that both the WAL and the database file have.
  WalStorage(std::unique_ptr<wal::Wal> files, const core::HardState& state, Index recorded,
             const WalStorageParts& parts);

  bool has_space(size_t entries, uint64_t bytes) override;
  // Writes the entries and then the hard state in one write, so a readable state never precedes its
  // entries. A state without entries or `sync` is deferred to the next write.
  bool save(std::span<core::Entry> entries, const core::HardState& state, bool sync) override;
  // Writes a deferred hard state: at once if `now`, else at most once per heartbeat interval.
  // --force-new-cluster relies on the commit index in the WAL.
  void flush_hard_state(bool now);

  // Records a saved checkpoint and releases the segments before it. False: the disk has no space
  // for the record; the caller must retry, because the release is what frees space.
  [[nodiscard]] bool record_checkpoint(const wal::SnapshotRecord& record);
  // Keeps the segments with entries from `first` on, even if a checkpoint covers them; nullopt ends
  // that. Returns true if this released segments.
  [[nodiscard]] bool retain_from(std::optional<Index> first);
  // Frees what the WAL can do without. Returns true if this released segments.
  [[nodiscard]] bool free_space();
  // The disk space that retain_from(first) costs.
  uint64_t retained_bytes(Index first) const;
  // Continues the WAL after a snapshot from the leader, discarding all earlier entries.
  absl::Status restart_after(const wal::SnapshotRecord& record, const core::HardState& state);
  // Starts a new segment. False: the disk is full, or see failure().
  [[nodiscard]] bool begin_segment();
  // Makes all writes durable. False: see failure().
  bool sync();
  // Runs the sync that NativeOptions::acknowledge_before_sync has put off.
  void sync_late();

  bool failed() const { return !failure_.ok(); }
  const absl::Status& failure() const { return failure_; }
  wal::Wal& files() { return *files_; }
  // Bytes that were written since the last call.
  uint64_t take_written();

 private:
  bool write(std::span<const core::Entry> entries);
  bool release();
  bool require(const base::IoError& error);

  const WalStorageParts parts_;
  const std::unique_ptr<wal::Wal> files_;
  core::HardState state_;
  absl::Status failure_;
  bool state_dirty_ = false;  // state_ is not written yet
  base::MonotonicTime state_flushed_at_;
  base::MonotonicTime next_space_error_;  // rate-limits the log message
  bool unsynced_ = false;                 // only with acknowledge_before_sync
  uint64_t taken_ = 0;
  Index checkpoint_;  // the last one that was recorded
  std::optional<Index> retained_from_;
};

}  // namespace keelson::native
