// Decides when a checkpoint is saved, and when the WAL records it.
//
// Disaster recovery guides copy member/snap/db, so it must not lag far behind the log. A record
// costs a sync of the WAL and only serves to release segments, so most checkpoints have none.
//
// Under a heavy load, checkpoints come early. Each then holds up the WAL's syncs for a short time
// only, and a restart has little to replay and to write.
//
// Pure and not thread-safe.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "api/base/clock.h"

namespace keelson::native {

class CheckpointSchedule {
 public:
  // The longest that a write stays out of the file, and a checkpoint out of the WAL.
  static constexpr base::Duration kMaxAge = std::chrono::seconds(2);
  static constexpr base::Duration kMaxRecordAge = std::chrono::seconds(30);
  static constexpr base::Duration kRetryDelay = std::chrono::seconds(5);
  static constexpr base::Duration kHeavyLoadWindow = std::chrono::milliseconds(125);

  struct Limits {
    uint64_t record_bytes = 0;               // of the WAL, after which a record is due
    uint64_t record_entries = 0;             // likewise; 0: no limit
    bool by_time = true;                     // false: neither age nor entries count
    base::Duration request_interval{};       // between two checkpoints that the store asks for
    uint64_t heavy_load_bytes = UINT64_MAX;  // of the WAL, within kHeavyLoadWindow
  };
  // Entries are counted from the log's start, and bytes from any fixed point.
  struct Observation {
    uint64_t applied = 0, saved = 0, wal_bytes = 0;
    bool requested = false;   // the store waits for a checkpoint
    bool tight_disk = false;  // records are due eight times as often
  };
  enum class Due : uint8_t { kNothing, kSave, kSaveAndRecord };

  // `recorded` is the last entry that needs no record.
  CheckpointSchedule(const Limits& limits, uint64_t recorded);

  // To be called several times a second.
  Due due(base::MonotonicTime now, const Observation& state);
  // A checkpoint was saved that has at least what was observed at `started`.
  void on_saved(base::MonotonicTime started);
  void on_recorded(base::MonotonicTime now, uint64_t index, uint64_t wal_bytes);
  // Nothing is due until some time has passed or, if a record was due, more WAL was written.
  void on_failed(base::MonotonicTime now, uint64_t wal_bytes);
  // Since when the file lacks a write, as of the last due(); none if it was current.
  std::optional<base::MonotonicTime> stale_since() const { return stale_since_; }
  // As of the last due().
  bool is_under_heavy_load() const { return heavy_load_; }
  uint64_t recorded() const { return recorded_; }

 private:
  // The end of the WAL at some moment.
  struct Mark {
    base::MonotonicTime time;
    uint64_t wal_bytes = 0;
  };

  bool load_is_heavy(Mark now) const;

  const Limits limits_;
  uint64_t recorded_, record_at_bytes_, recorded_bytes_ = 0;
  std::optional<base::MonotonicTime> stale_since_, unrecorded_since_;
  base::MonotonicTime retry_at_, next_request_at_;
  Mark window_start_;  // over which the load is measured
  bool heavy_load_ = false;
};

}  // namespace keelson::native
