#include "backends/native/space/disk_level.h"

#include "api/base/check.h"

namespace keelson::native {

DiskLevel disk_level(int64_t left, int64_t reusable, const DiskScale& scale) {
  KEELSON_CHECK(reusable >= 0, "free pages never make a disk shorter of space");
  if (left < 0) return DiskLevel::kExhausted;
  // The gap to the level above keeps the alarm from flapping.
  if (left < scale.reserve() / 2) return DiskLevel::kLow;
  if (left + reusable < scale.margin()) return DiskLevel::kShort;
  // A full segment takes its successor's space at once.
  if (left < 3 * scale.segment) return DiskLevel::kTight;
  return DiskLevel::kAmple;
}

backends::DiskSpace disk_space_of(DiskLevel level) {
  if (level >= DiskLevel::kExhausted) return backends::DiskSpace::kExhausted;
  if (level >= DiskLevel::kLow) return backends::DiskSpace::kLow;
  return backends::DiskSpace::kEnough;
}

}  // namespace keelson::native
