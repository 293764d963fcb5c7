#include "backends/native/database/disk_budget.h"

#include <algorithm>

namespace keelson::native {

namespace {
constexpr int64_t kUnlimited = int64_t{1} << 60;
// Of a tombstone with a key as long as Kubernetes has them.
constexpr uint64_t kTombstoneBytes = 128;

int64_t free_bytes(base::FileSystem& files, const std::string& path) {
  uint64_t bytes = 0;
  if (!files.free_bytes(path, bytes).ok()) return kUnlimited;
  return static_cast<int64_t>(std::min<uint64_t>(bytes, kUnlimited));
}
}  // namespace

// The WAL's file system may be the same or another. Free pages are of no use to the WAL.
void DiskBudget::measure(const Use& use) {
  const uint64_t wanted = use.unsaved + use.rows * kTombstoneBytes;
  const auto growth = static_cast<int64_t>(wanted - std::min(wanted, use.reusable));
  const int64_t for_wal = free_bytes(files_, directory_.log());
  const int64_t free = std::min(for_wal, free_bytes(files_, directory_.snapshots()) - growth);
  const int64_t room = free - reserve();
  room_ = static_cast<uint64_t>(std::max<int64_t>(room, 0));
  // A full segment takes its successor's space at once.
  tight_ = room_ < 3 * segment_bytes_;
  limit_ = room + 2 * static_cast<int64_t>(use.wal_bytes);
}

backends::DiskSpace DiskBudget::space(uint64_t wal_bytes) const {
  const int64_t room = left(wal_bytes);
  return room < 0               ? backends::DiskSpace::kExhausted
         : room < reserve() / 2 ? backends::DiskSpace::kLow
                                : backends::DiskSpace::kEnough;
}

}  // namespace keelson::native
