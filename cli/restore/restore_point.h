// Turns the operator's time or revision into a revision of one timeline. The functions may block on
// the destination. Thread-safe.
#pragma once

#include <span>
#include <string>

#include "backends/transfer/backup/reader/timeline_choice.h"

namespace keelson::backup {

struct RestorePoint {
  const Timeline* timeline = nullptr;  // or the alternative of it whose chain leads to the point
  Revision revision = 0;
  absl::Time time = absl::InfiniteFuture();  // later changes of users and roles are left out
  std::string note;                          // for the operator; may be empty
};

// Fails like choose_timeline(), or if the point is not archived.
// The result points into `timelines`.
absl::StatusOr<RestorePoint> find_restore_point(objects::ObjectStore& objects,
                                                std::span<const Timeline> timelines,
                                                const Target& target);

// Why `range` ends before the next segment: NotFound naming the missing file, or OutOfRange if the
// server could not archive those revisions. REQUIRES: range.end < timeline.chain.size().
absl::Status explain_end(objects::ObjectStore& objects, const Timeline& timeline,
                         const RestoreRange& range);

}  // namespace keelson::backup
