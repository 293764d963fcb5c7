// Remembers which evicted rows were read lately, so that the cache can tell a value that is read
// again from one that is read once. Thread-safe and lock-free.
//
// A row takes the slot that its hash selects, and is forgotten when another takes that. So it is
// remembered for about as many other misses as there are slots.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "api/model/key_row.h"

namespace keelson::engine {

class RecentMisses {
 public:
  // Notes a miss. Returns whether the row has had one lately.
  bool add(model::RowId row) {
    constexpr uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
    const uint64_t hash = (static_cast<uint64_t>(row.main) * kGoldenRatio + row.sub) * kGoldenRatio;
    const uint32_t tag = static_cast<uint32_t>(hash >> kSlotBits) | 1;  // 0 is an empty slot
    return slots_[hash >> (64 - kSlotBits)].exchange(tag, std::memory_order_relaxed) == tag;
  }

 private:
  // Somewhat more slots than the default cache holds objects of 4 KiB.
  static constexpr int kSlotBits = 16;

  std::array<std::atomic<uint32_t>, size_t{1} << kSlotBits> slots_{};
};

}  // namespace keelson::engine
