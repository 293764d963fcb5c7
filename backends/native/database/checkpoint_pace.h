// Decides how fast a checkpoint is written. Pure. Sizes are in bytes.
//
// The database file and the WAL usually share a disk, so a sync of the WAL waits for what the
// checkpoint has written. Unless something waits for the checkpoint, it therefore goes in small
// pieces, each with its own sync and a pause. They grow, so it is at full speed within two seconds.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

#include "api/base/clock.h"
#include "backends/native/space/disk_level.h"

namespace keelson::native {

inline constexpr base::Duration kCheckpointPause = std::chrono::milliseconds(15);

struct PaceFacts {
  bool serving = true;       // false during a start or a stop
  bool store_waits = false;  // for the memory of the values that this saves
  bool replacing = false;    // a rewrite or a defragmentation is under way or asked for
  bool heavy_load = false;   // see CheckpointSchedule::is_under_heavy_load()
  DiskLevel disk = DiskLevel::kAmple;
  uint64_t unsaved_bytes = 0;     // of the WAL, since the last checkpoint
  base::Duration elapsed{0};      // since this checkpoint began
  uint64_t file_slack_bytes = 0;  // see NativeOptions
};

struct Pace {
  std::string_view name;                // of the case
  std::optional<uint64_t> piece_bytes;  // none: the rest is written at once
};

Pace choose_pace(const PaceFacts& facts);

}  // namespace keelson::native
