#include "backends/native/checkpoint_schedule.h"

#include <algorithm>
#include <chrono>

namespace keelson::native {

namespace {
using std::chrono::seconds;

// Longer than an ordinary election, which a checkpoint would only slow down.
constexpr base::Duration kLeaderlessDelay = seconds(2);
// The file that a start finds is of unknown age. The delay lets the member catch up first.
constexpr base::Duration kStartDelay = seconds(5);
constexpr base::Duration kRetryDelay = seconds(30);
constexpr uint64_t kCheapFileBytes = uint64_t{1} << 20;
}  // namespace

base::Duration CheckpointSchedule::max_age(uint64_t file_bytes) {
  return seconds(std::min<uint64_t>(30 + 2 * (file_bytes >> 20), 300));
}

bool CheckpointSchedule::due(base::MonotonicTime now, const Observation& state) {
  const auto track = [now](std::optional<base::MonotonicTime>& since, bool holds) {
    since = holds ? std::optional(since.value_or(now)) : std::nullopt;
  };
  track(stale_since_, state.stale);
  track(leaderless_since_, !state.has_leader);
  if (!state.stale || now < retry_at_) return false;
  const bool cheap = state.file_bytes <= std::max(kCheapFileBytes, state.unsaved_bytes);
  if (snapshot_count_ != 0 && state.unsaved_entries >= snapshot_count_ && cheap) return true;
  if (leaderless_since_ && now - *leaderless_since_ >= kLeaderlessDelay) return true;
  return now - *stale_since_ >= (saved_ ? max_age(state.file_bytes) : kStartDelay);
}

void CheckpointSchedule::on_saved(base::MonotonicTime started) {
  stale_since_ = started;
  retry_at_ = {};
  saved_ = true;
}

void CheckpointSchedule::on_failed(base::MonotonicTime now) {
  retry_at_ = now + kRetryDelay;
}

}  // namespace keelson::native
