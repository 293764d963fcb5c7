#include "backends/native/database/reclaim_schedule.h"

#include <algorithm>

namespace keelson::native {

// A pass may copy every live row, so it should come as late as the disk allows. etcd's file never
// shrinks below the peak, which is therefore the measure.
uint64_t ReclaimSchedule::allowed_waste(const Observation& file) const {
  uint64_t allowed = std::min(peak_live_ / 5 * 2 + slack_, file.room / 2);
  // etcd's alerts compare the size of the file with the quota.
  if (const uint64_t goal = quota_ - quota_ / 10; quota_ != 0)
    allowed = std::min(allowed, std::max(goal - std::min(goal, peak_live_), peak_live_ / 16));
  return std::max(allowed, slack_ / 32);
}

ReclaimSchedule::Due ReclaimSchedule::due(base::MonotonicTime now, const Observation& file) {
  peak_live_ = std::max(peak_live_, file.live);
  least_leaves_ = std::min(least_leaves_, file.leaves);
  least_free_ = std::min(least_free_, file.free);
  // What the last pass could not remove or move is no reason for another.
  const uint64_t allowed = allowed_waste(file);
  const bool changed = file.compacted > compacted_ || file.leaves > least_leaves_ + allowed;
  if (changed && file.leaves > file.live + allowed) {
    peak_live_ = file.live;
    least_leaves_ = file.leaves;
    compacted_ = file.compacted;
    return Due::kRemove;
  }
  const uint64_t freed = file.free - least_free_;
  const bool oversized = freed > file.leaves + slack_;
  oversized_since_ = oversized ? std::optional(oversized_since_.value_or(now)) : std::nullopt;
  const bool overdue = oversized && now - *oversized_since_ >= kShrinkDelay;
  if (!overdue && !(file.disk_low && freed > slack_ / 8)) return Due::kNothing;
  least_free_ = file.free;
  return Due::kShrink;
}

}  // namespace keelson::native
