// Decides when a pass (reclaim_pass.h) is worth its writes. Pure and not thread-safe.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "api/base/clock.h"
#include "api/base/ids.h"

namespace keelson::native {

// For one file. Sizes are in bytes.
class ReclaimSchedule {
 public:
  // Longer than kube-apiserver's compaction interval, within which the history fills the file
  // again.
  static constexpr base::Duration kShrinkDelay = std::chrono::minutes(10);

  struct Observation {
    uint64_t live = 0;        // what the rows of the state would take
    uint64_t leaves = 0;      // what the file's rows take, with compacted ones and padding
    uint64_t free = 0;        // of the file
    Revision compacted = -1;  // the last compaction that has finished
    uint64_t room = 0;        // on the disk, for further writes
    bool disk_low = false;
  };
  enum class Due : uint8_t { kNothing, kRemove, kShrink };

  // `slack` is always allowed to be unused. `quota` is 0 if there is none.
  ReclaimSchedule(uint64_t slack, uint64_t quota) : slack_(slack), quota_(quota) {}

  // To be called regularly while no pass runs. The caller starts the pass that is due.
  Due due(base::MonotonicTime now, const Observation& file);

 private:
  uint64_t allowed_waste(const Observation& file) const;

  uint64_t slack_, quota_;
  // These are since the last pass began.
  uint64_t peak_live_ = 0, least_leaves_ = 0, least_free_ = 0;
  Revision compacted_ = -1;
  std::optional<base::MonotonicTime> oversized_since_;
};

}  // namespace keelson::native
