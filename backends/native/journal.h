// The write-ahead log as a node uses it: sealed where the keys say so, measured, and with an end to
// everything at its first failure.
#pragma once

#include <memory>
#include <optional>
#include <span>

#include "backends/native/log_metrics.h"
#include "backends/native/options.h"
#include "backends/native/sealing.h"
#include "raft/node/disk.h"
#include "raft/wal/wal.h"

namespace keelson::native {

struct JournalParts {
  const NativeOptions& options;
  const NativeParts& system;
  LogMetrics& metrics;
  Sealing& sealing;
};

// The log thread's, but for the side calls of files().
class Journal final : public node::Disk {
 public:
  // What `parts` refers to outlives it. `state`: the last one in the log.
  Journal(std::unique_ptr<wal::Wal> files, const core::HardState& state, const JournalParts& parts);

  bool has_room(size_t entries, uint64_t bytes) override;
  // Entries and, behind them in the same write, the state that commits them: a state that can be
  // read has its entries in front of it. A state alone that need not be durable goes along with
  // what is written next.
  bool save(std::span<core::Entry> entries, const core::HardState& state, bool sync) override;
  // What is committed stands in the log soon after, also when nothing follows: a member that goes
  // on without the others has no other word for it. Now, or when it is due.
  void keep_commit(bool now);

  // A checkpoint is saved, and segments that hold only what is before it are given up. False: the
  // disk has no room for the record that says so; it is to come again, for the room that it frees
  // is needed.
  bool note_checkpoint(const wal::SnapshotRecord& record);
  // The store's state came from another member: the log goes on behind it.
  bool restart_behind(const wal::SnapshotRecord& record, const core::HardState& state);
  // What follows lies in a new segment. False: there was no room for one.
  bool begin_segment();
  // Makes all that was written durable. False: the log has failed, now or before.
  bool sync();
  // Acknowledged before the sync: now it comes.
  void sync_late();

  bool failed() const { return failed_; }
  wal::Wal& files() { return *files_; }
  // Bytes that were written since the last call.
  uint64_t take_written();

 private:
  bool write(std::span<const core::Entry> entries);
  bool require(const base::IoError& error);

  const JournalParts parts_;
  const std::unique_ptr<wal::Wal> files_;
  core::HardState state_;
  bool failed_ = false;
  bool behind_ = false;  // the log has an older state
  base::MonotonicTime kept_;
  base::MonotonicTime next_space_error_;  // in the log
  bool unsynced_ = false;                 // only with acknowledge_before_sync
  uint64_t taken_ = 0;
};

}  // namespace keelson::native
