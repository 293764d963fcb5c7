// Decides when zeros are written ahead of the log's records
// (docs/decisions/0006-wal-segments-are-zeroed.md). Pure and not thread-safe. Sizes are in bytes.
#pragma once

#include <cstdint>
#include <utility>

namespace keelson::wal {

class ZeroAhead {
 public:
  // One request to a network disk, so the sync that carries it is hardly slower than the others.
  static constexpr uint64_t kStepBytes = uint64_t{256} << 10;
  // Zeros save a fixed cost per sync and add one per byte, so larger batches are better off
  // without.
  static constexpr uint64_t kMaxBatchBytes = uint64_t{24} << 10;

  // Call it before each sync, with all that the log has written so far. Returns how many zeros are
  // due behind the last record. The records of one step decide about the next.
  uint64_t on_sync(uint64_t written) {
    ++syncs_;
    if (written - step_begin_ < kStepBytes) return 0;
    const uint64_t bytes = written - std::exchange(step_begin_, written);
    const bool batches_are_small = bytes <= std::exchange(syncs_, 0) * kMaxBatchBytes;
    return batches_are_small ? kStepBytes : 0;
  }

 private:
  uint64_t step_begin_ = 0;
  uint64_t syncs_ = 0;  // since then
};

}  // namespace keelson::wal
