// Archives this member's changes if it is the writer. It observes the store and the destination for
// election/writer_election.h, and executes the actions. The election decides whether a step runs,
// which head counts, what is done, and how the step ends. The conditions here only select the
// requests that an observation or an action needs.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "backends/transfer/backup/server/missing_writes_monitor.h"
#include "backends/transfer/backup/server/timeline_search.h"

namespace keelson::backup {

// One thread, except for keep_time() and hurry(); the calls block on the destination.
class Archiver {
 public:
  // Call it on the thread that owns the runtime's random source.
  Archiver(const Context& context, ChangeBuffer& buffer);

  // Call it at every interval. With kBackup, repeat it until it fails or active(). With kStop,
  // repeat it while retry_soon(); it then releases the timeline. The current timeline's head gets
  // at least this Head::broken_at.
  absl::Status step(Demand demand, absl::Time broken_at = absl::InfinitePast());
  // Passes a read barrier and samples users and roles, so that changes are dated closely. Call it
  // twice a second, from a thread that never waits for the destination.
  void keep_time();
  // Call it when the shutdown begins. See LocalHistory::hurry().
  void hurry() { history_.hurry(); }

  // Nothing until a timeline is found or created.
  std::optional<Tip> tip() const;
  // Options::location, or "" until it is known.
  const std::string& location() const { return ownership_.location(); }
  // The writes of earlier timelines that the store lacks, and that an operator should know about.
  const std::vector<MissingWrites>& missing_writes() const { return missing_writes_.warnings(); }
  bool active() const { return election_.writing(); }
  // Whether the last step succeeded, but was held up by a member that is starting a timeline.
  bool retry_soon() const { return election_.retry_soon(); }

 private:
  bool has_changes_at_stop(Demand demand);
  absl::Status run(Demand demand);
  absl::Status record_timeline(const Tip& own);
  absl::Status refuse_emptied_destination(Demand demand) const;
  absl::Status refuse_plaintext(const Action& action) const;
  absl::Status finish(StepEnd end);
  absl::Status observe(Observation& seen);
  absl::Status observe_head(const Tip& tip, Observation& seen);
  absl::Status observe_late_head(const Tip& tip, Observation& seen);
  absl::Status execute(const Action& action, const Observation& seen);
  absl::Status advance(Tip tip, const Position& position);
  absl::Status merge(Tip& tip, const Tip& newer, Position position);
  absl::Status create(const Action& action, const Position& position);

  const Context& context_;
  ChangeBuffer& buffer_;
  LocalHistory history_;
  AuthHistory auth_;
  TimelineWriter writer_;
  Ownership ownership_;
  MissingWritesMonitor missing_writes_;
  WriterElection election_;
  bool timeline_is_encrypted_ = false;  // the last one that this member was on
};

}  // namespace keelson::backup
