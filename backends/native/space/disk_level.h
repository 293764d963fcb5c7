// How short of space a member's disk is, on one scale. Pure. Sizes are in bytes.
#pragma once

#include <cstdint>

#include "backends/contract/storage.h"

namespace keelson::native {

// In ascending order. What a level brings about also holds at all higher ones, so compare with >=.
enum class DiskLevel : uint8_t {
  kAmple,
  // The WAL takes as little space as it can, and checkpoints are recorded early and not paced.
  kTight,
  // Compacted rows are removed even if that ends a snapshot, or tears a copy of the database file.
  kShort,
  // NOSPACE is not cleared. Optional rewrites give up, and space is reclaimed in small steps.
  kLow,
  // Only the reserve is left, which lets deletes and compactions through. The store raises NOSPACE.
  kExhausted,
};

// The sizes that the thresholds scale with.
struct DiskScale {
  int64_t segment = 0;  // of the WAL
  int64_t slack = 0;    // see NativeOptions::file_slack_bytes

  // For the log entries and tombstones of a delete, and the steps that then reclaim the space.
  int64_t reserve() const { return segment / 8 * 3; }
  // What one checkpoint or one step of reclaiming may need.
  int64_t margin() const { return segment > slack ? segment : slack; }
};

// `left` is what further writes may take, and negative once the reserve is in use. `reusable` is
// the size of the database file's free pages that those writes could use.
DiskLevel disk_level(int64_t left, int64_t reusable, const DiskScale& scale);

// The same in the store's terms.
backends::DiskSpace disk_space_of(DiskLevel level);

}  // namespace keelson::native
