// What the applier and its watchdog tell each other: that work goes on, and for how long it did
// not.
#pragma once

#include <atomic>
#include <cstdint>

#include "api/base/clock.h"

namespace keelson::store {

// Thread-safe; each writer is named below.
class ApplyProgress {
 public:
  // By the holder of the apply lock, after every entry and round. Returns the time lost to stalls
  // since the last call.
  base::Duration advance() {
    steps_.store(steps() + 1, std::memory_order_relaxed);
    if (lost_.load(std::memory_order_relaxed) == 0) [[likely]]
      return {};
    return base::Duration(lost_.exchange(0));
  }
  uint64_t steps() const { return steps_.load(std::memory_order_relaxed); }

  // By the watchdog.
  void add_lost_time(base::Duration time) { lost_ += time.count(); }
  void mark_stuck(uint64_t at_step) { stuck_at_ = at_step; }
  // Ends with the next step.
  bool stuck() const { return stuck_at_ == steps(); }

 private:
  std::atomic<uint64_t> steps_{1}, stuck_at_{0};
  std::atomic<base::Duration::rep> lost_{0};
};

}  // namespace keelson::store
