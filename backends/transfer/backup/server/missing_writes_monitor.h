// Observes the store and the destination for missing_writes.h, stores its decision in the member's
// timeline, and warns while that applies. One thread; the calls block on the destination.
#pragma once

#include <string>
#include <vector>

#include "backends/transfer/backup/server/local_history.h"
#include "backends/transfer/backup/server/missing_writes.h"

namespace keelson::backup {

class MissingWritesMonitor {
 public:
  MissingWritesMonitor(const Context& context, LocalHistory& history)
      : context_(context), history_(history) {}

  // For the writer, before it advances a timeline: compares the store with the timelines that it
  // was on before, unless this process has done so. `location` is Options::location.
  // REQUIRES: tip.confirmed, and the member has just passed a read barrier.
  absl::Status review(const Tip& tip, const std::string& location);
  // The store's history was replaced by an earlier one while this process ran.
  void on_went_back() { went_back_ = true; }

  // For every member, after each step on a timeline: reads what its writers have found, and logs
  // what has changed. It sends no request while nothing is missing and the writer stays.
  absl::Status refresh(const Tip& tip);
  // As of the last refresh() that succeeded.
  const std::vector<MissingWrites>& warnings() const { return warnings_; }

 private:
  absl::StatusOr<std::vector<RelatedTimeline>> other_timelines(const Tip& tip,
                                                               const std::string& location);
  absl::StatusOr<Predecessor> examine(const RelatedTimeline& timeline, const std::string& location);
  void log_changes(const std::vector<MissingWrites>& warnings) const;

  const Context& context_;
  LocalHistory& history_;
  bool went_back_ = false;
  std::string reviewed_;  // the last timeline of review()
  // The timeline and its writer when refresh() last found nothing to watch.
  std::string quiet_timeline_, quiet_writer_;
  std::vector<MissingWrites> warnings_;
};

// How this member's store relates to a timeline.
RelatedTimeline relate_timeline(const Context& context, const std::string& name, Head head,
                                bool same_place);

// Empty for a file that cannot be used, because that must not stop the backups.
absl::StatusOr<std::vector<MissingWrites>> read_usable_missing_writes(objects::ObjectStore& objects,
                                                                      const std::string& timeline);

// The command that ends the warning about `timeline`. `url` is --backup-url.
std::string dismiss_command(const std::string& url, const std::string& timeline);

}  // namespace keelson::backup
