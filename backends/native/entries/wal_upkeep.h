// The work on the WAL that is not Raft's: recording checkpoints, starting a segment for a
// re-encryption, and giving up space. It uses the storage, so it runs as jobs of the WalQueue.
#pragma once

#include <atomic>
#include <optional>
#include <utility>

#include "backends/native/database/checkpointer.h"
#include "backends/native/entries/wal_storage.h"
#include "raft/node/inbox.h"

namespace keelson::native {

// All outlive the queue's last job.
struct WalUpkeepParts {
  WalStorage& storage;
  LogEncryption& encryption;
  Checkpointer& checkpointer;
  node::Inbox& inbox;
};

// Only within jobs of the WalQueue, except where noted.
class WalUpkeep {
 public:
  explicit WalUpkeep(const WalUpkeepParts& parts) : parts_(parts) {}

  // The checkpoint that the end of this round records. None: a snapshot has replaced it.
  void set_checkpoint(std::optional<wal::SnapshotRecord> record) {
    unrecorded_ = std::move(record);
  }
  // Call it at the end of every round.
  void on_written();
  // A checkpoint needs the space that the WAL can do without.
  void free_space();

  // Thread-safe. Returns whether to queue start_segment(); false if that is queued already.
  bool request_segment() { return !segment_requested_.exchange(true); }
  void start_segment();

 private:
  const WalUpkeepParts parts_;
  std::optional<wal::SnapshotRecord> unrecorded_;
  std::atomic<bool> segment_requested_{false};
};

}  // namespace keelson::native
