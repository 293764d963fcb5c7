#include "backends/native/database/checkpoint_schedule.h"

#include <algorithm>

#include "api/base/seconds.h"

namespace keelson::native {

namespace {
constexpr uint64_t kRetryBytes = uint64_t{8} << 20;
}  // namespace

CheckpointSchedule::CheckpointSchedule(const Limits& limits, uint64_t recorded)
    : limits_(limits), recorded_(recorded), record_at_bytes_(limits.record_bytes) {}

// The window is longer than usual after a slow checkpoint, and then needs more bytes.
bool CheckpointSchedule::load_is_heavy(Mark now) const {
  const double windows =
      base::seconds(now.time - window_start_.time) / base::seconds(kHeavyLoadWindow);
  const auto bytes = static_cast<double>(now.wal_bytes - window_start_.wal_bytes);
  return bytes >= static_cast<double>(limits_.heavy_load_bytes) * std::max(windows, 1.0);
}

CheckpointSchedule::Due CheckpointSchedule::due(base::MonotonicTime now, const Observation& state) {
  const auto age = [now](std::optional<base::MonotonicTime>& since, bool holds) {
    since = holds ? std::optional(since.value_or(now)) : std::nullopt;
    return now - since.value_or(now);
  };
  const base::Duration stale = age(stale_since_, state.applied > state.saved);
  const base::Duration unrecorded = age(unrecorded_since_, state.applied > recorded_);
  const Mark mark{now, state.wal_bytes};
  heavy_load_ = stale_since_ && load_is_heavy(mark);
  if (heavy_load_ || now - window_start_.time >= kHeavyLoadWindow) window_start_ = mark;
  if (state.wal_bytes > record_at_bytes_) return Due::kSaveAndRecord;
  if (now < retry_at_) return Due::kNothing;
  if (state.tight_disk && state.wal_bytes - recorded_bytes_ > limits_.record_bytes / 8)
    return Due::kSaveAndRecord;
  const bool many =
      limits_.record_entries != 0 && state.applied >= recorded_ + limits_.record_entries;
  if (limits_.by_time && (many || unrecorded >= kMaxRecordAge)) return Due::kSaveAndRecord;
  if (limits_.by_time && (stale >= kMaxAge || heavy_load_)) return Due::kSave;
  return state.requested && now >= next_request_at_ ? Due::kSave : Due::kNothing;
}

void CheckpointSchedule::on_saved(base::MonotonicTime started) {
  stale_since_ = started;
  next_request_at_ = started + limits_.request_interval;
  retry_at_ = {};
}

void CheckpointSchedule::on_recorded(base::MonotonicTime now, uint64_t index, uint64_t wal_bytes) {
  recorded_ = index;
  recorded_bytes_ = wal_bytes;
  unrecorded_since_ = now;
  record_at_bytes_ = wal_bytes + std::min(limits_.record_bytes, UINT64_MAX - wal_bytes);
}

void CheckpointSchedule::on_failed(base::MonotonicTime now, uint64_t wal_bytes) {
  retry_at_ = now + kRetryDelay;
  record_at_bytes_ =
      std::max(record_at_bytes_, wal_bytes + std::min(limits_.record_bytes, kRetryBytes));
}

}  // namespace keelson::native
