// Does the slow work on WAL segments beside the log thread: it prepares the next one, and removes
// those that are released. No failure here is final: the log is whole without a spare, and with old
// segments. A full disk shows at the next segment.
#pragma once

#include <atomic>
#include <cstdint>

#include "api/base/log.h"
#include "raft/wal/wal.h"

namespace keelson::native {

// One thread, unless noted. Sizes are in bytes.
class SegmentKeeper {
 public:
  // Both outlive it. It looks for work after every `interval` of the WAL, whose size is
  // `wal_bytes`.
  SegmentKeeper(wal::Wal& files, base::Logger& logger, uint64_t interval, uint64_t wal_bytes)
      : files_(files), logger_(logger), interval_(interval), tended_bytes_(wal_bytes) {}

  // Thread-safe. The first returns whether step() is due.
  bool on_batch(uint64_t bytes, uint64_t wal_bytes) const;
  void on_released() { released_ = true; }

  // Returns whether more segments wait for their removal.
  bool step(uint64_t wal_bytes);
  // Frees the spare's space for a checkpoint, and prepares none for a while.
  void drop_spare(uint64_t wal_bytes);

 private:
  wal::Wal& files_;
  base::Logger& logger_;
  const uint64_t interval_;
  uint64_t tended_bytes_;        // of the WAL, at the last look
  uint64_t spare_retry_at_ = 0;  // likewise, when the next attempt is due
  std::atomic<bool> released_{false};
};

}  // namespace keelson::native
