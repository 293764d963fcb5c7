// Decides when member/snap/db is too old. Disaster recovery guides copy that file, so it must not
// lag far behind the log, least of all after the quorum is lost.
//
// Pure and not thread-safe. Checkpoints that bound the size of the log are decided elsewhere.
#pragma once

#include <cstdint>
#include <optional>

#include "api/base/clock.h"

namespace keelson::native {

class CheckpointSchedule {
 public:
  struct Observation {
    bool stale = false;  // entries were applied that the file lacks
    bool has_leader = false;
    uint64_t file_bytes = 0;
    uint64_t unsaved_entries = 0, unsaved_bytes = 0;  // of the log after the file
  };

  CheckpointSchedule() = default;
  // A checkpoint is also due after `snapshot_count` entries (0: never), if that is cheap: the file
  // is at most 1 MiB, or no larger than the log after it.
  explicit CheckpointSchedule(uint64_t snapshot_count) : snapshot_count_(snapshot_count) {}

  // The longest that a write stays out of a file of this size. The whole file is rewritten, so a
  // larger one waits longer: 30 s plus 2 s per MiB, at most 5 minutes.
  static base::Duration max_age(uint64_t file_bytes);

  // Whether to write a checkpoint now. To be called about once a second or more often.
  bool due(base::MonotonicTime now, const Observation& state);
  // A checkpoint was saved with the state as of `started`.
  void on_saved(base::MonotonicTime started);
  void on_failed(base::MonotonicTime now);
  // Since when the file lacks a write, as of the last due(); none if it was current.
  std::optional<base::MonotonicTime> stale_since() const { return stale_since_; }

 private:
  uint64_t snapshot_count_ = 0;
  std::optional<base::MonotonicTime> stale_since_, leaderless_since_;
  base::MonotonicTime retry_at_;
  bool saved_ = false;  // by this process
};

}  // namespace keelson::native
