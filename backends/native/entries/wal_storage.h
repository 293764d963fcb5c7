// Raft's stable storage on top of the WAL. It encrypts entries and records metrics. A failed write
// or sync is fatal: it is logged and NativeOptions::fatal is called, and all later writes fail.
//
// A method's error is one of two:
//   - A full disk, for which is_full() is true. Nothing is lost, and the call may be repeated. Only
//     methods that say so return it.
//   - failure(), once failed(). Its code may be ResourceExhausted too, so that tells nothing.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <span>

#include "absl/status/status.h"
#include "backends/native/entries/log_encryption.h"
#include "backends/native/log_metrics.h"
#include "backends/native/options.h"
#include "raft/wal/wal.h"

namespace keelson::native {

struct WalStorageParts {
  const NativeOptions& options;
  const NativeParts& system;
  LogMetrics& metrics;
  LogEncryption& encryption;
};

// Blocks. One thread at a time, which WalQueue arranges, except where noted.
class WalStorage {
 public:
  // The objects in `parts` outlive it. `state` is the WAL's last hard state, and `recorded` the
  // last checkpoint that both the WAL and the database file have.
  WalStorage(std::unique_ptr<wal::Wal> files, const core::HardState& state, Index recorded,
             const WalStorageParts& parts);

  // Whether `status`, from a method of this class, is a full disk and no fatal failure.
  // Thread-safe.
  static bool is_full(const absl::Status& status);

  // An upper bound of the space that entries with `bytes` of data take.
  static int64_t space_for(size_t entries, uint64_t bytes);
  // The reserved space that entries may take. Negative if other records are short of it too.
  int64_t room() const;
  // Makes room() at least `bytes`. The disk may be full.
  absl::Status make_room(uint64_t bytes);
  // Writes the entries and then the hard state, so a readable state never precedes its entries.
  // Modifies `entries`. REQUIRES: earlier entries are synced.
  absl::Status write(std::span<core::Entry> entries, const core::HardState& state);

  // Records a saved checkpoint and releases the segments before it. If the disk is too full for
  // the record, the caller must retry, because the release is what frees space.
  absl::Status record_checkpoint(const wal::SnapshotRecord& record);
  // Keeps the segments with entries from `first` on, even if a checkpoint covers them; nullopt ends
  // that. Thread-safe.
  void retain_from(std::optional<Index> first) {
    retained_from_ = first ? first->value() : UINT64_MAX;
  }
  // Releases the segments that are not needed. Returns true if there were any.
  [[nodiscard]] bool release();
  // Frees what the WAL can do without. Returns true if this released segments.
  [[nodiscard]] bool free_space();
  // The disk space that retain_from(first) costs.
  uint64_t retained_bytes(Index first) const;
  // Continues the WAL after a snapshot from the leader, discarding all earlier entries.
  absl::Status restart_after(const wal::SnapshotRecord& record, const core::HardState& state);
  // Starts a new segment. The disk may be full.
  absl::Status begin_segment();
  // Makes all writes durable.
  absl::Status sync();

  bool failed() const { return failed_; }                   // thread-safe
  const absl::Status& failure() const { return failure_; }  // OK until failed()
  wal::Wal& files() { return *files_; }
  // Bytes that were written since the last call.
  uint64_t take_written();

 private:
  absl::Status append(std::span<const core::Entry> entries);
  Index needed_from() const;
  absl::Status require(const absl::Status& error);

  const WalStorageParts parts_;
  const std::unique_ptr<wal::Wal> files_;
  core::HardState state_;
  absl::Status failure_;
  std::atomic<bool> failed_{false};
  base::MonotonicTime next_space_error_;  // rate-limits the log message
  uint64_t taken_ = 0;
  Index checkpoint_;  // the last one that was recorded
  std::atomic<uint64_t> retained_from_{UINT64_MAX};
};

}  // namespace keelson::native
