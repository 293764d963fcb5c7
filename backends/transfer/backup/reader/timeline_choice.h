// Decides which timeline an operator means, or refuses to guess. Pure. `timelines` is always a
// result of load_timelines().
#pragma once

#include <optional>
#include <span>
#include <string>

#include "backends/transfer/backup/format/catalog.h"

namespace keelson::backup {

// At most one is set. Neither means the newest point.
struct Target {
  std::optional<Revision> revision;
  std::optional<absl::Time> time;
};

// Returns a timeline with a full backup that reaches the target. Fails with FailedPrecondition,
// and lists the timelines, if another one could be meant: two stores wrote them side by side, the
// newest is unusable, or several have such a point. OutOfRange or NotFound if none has it.
absl::StatusOr<const Timeline*> choose_timeline(std::span<const Timeline> timelines,
                                                const Target& target);

// Whether the store of `timeline` has gone on in a later one.
bool is_superseded(std::span<const Timeline> timelines, const Timeline& timeline);

// FailedPrecondition if removing the timelines `removed`, of which `name` is one, would take the
// newest full backup of a store that has gone on without one, or of the only store.
absl::Status check_removable(std::span<const Timeline> timelines, const std::string& name,
                             std::span<const std::string> removed);

// From the oldest full backup to the newest file, ignoring what is missing in between. Without a
// full backup it starts at the first segment.
RestoreRange extent_of(const Timeline& timeline);
// Likewise, without Timeline::alternatives. It ends at the newest point.
RestoreRange extent_of_chain(const Timeline& timeline);

std::optional<TimeGap> time_gap_at(const Timeline& timeline, absl::Time time);

}  // namespace keelson::backup
