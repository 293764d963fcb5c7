// Decides which files of a timeline are no longer needed. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "backends/transfer/backup/format/catalog.h"

namespace keelson::backup {

// Zero means no limit. A backup is deleted if either limit says so.
struct Retention {
  uint64_t count = 0;  // of full backups
  absl::Duration age;  // of restore points
};

// Measures how old a backup is. A timeline's time gaps do not count, because a jump of the clock
// cannot be told from a time in which no server was running.
struct BackupAge {
  absl::Time now = absl::InfinitePast();
  std::vector<TimeGap> gaps = {};

  // Up to `time`, or to the head if that is earlier: its writer has seen no later time pass.
  static BackupAge at(absl::Time time, const Head& head) {
    return {std::min(time, head.time), head.time_gaps};
  }
  absl::Duration of(absl::Time time) const;
};

struct RetentionPlan {
  std::vector<FullEntry> expired;  // oldest first
  Revision oldest_revision = 0;    // of the full backups that stay

  bool expires(const SegmentName& segment) const { return segment.last < oldest_revision; }
};

struct RetentionRules {
  Retention limits;
  BackupAge age;
  // Another member may still be verifying a snapshot that has no manifest.
  absl::Duration unverified_age = absl::Hours(24);
};

// `fulls` is the result of list_fulls(). `verified` is known to be intact: it stays, and so do all
// newer ones that have a manifest. Without it, only snapshots that have none expire.
RetentionPlan plan_retention(const std::vector<FullEntry>& fulls,
                             const std::optional<FullName>& verified, const RetentionRules& rules);

}  // namespace keelson::backup
