// Decides whether a timeline is this store's own. Equal data does not show that, because a copy of
// the store has it too. See docs/decisions/0014-backup-timelines.md.
#pragma once

#include <map>
#include <set>
#include <string>

#include "api/base/mutex.h"
#include "backends/transfer/backup/server/timeline_writer.h"

namespace keelson::backup {

// The value of Head::raft_state. A copy of a cluster may reach an equal one, so that shows the
// writer to be a peer only in a timeline that was created while this member was running.
std::string raft_state(const Context& context);
// Whether the ID of the writer is that of another member. A copy of a cluster has the same IDs.
bool written_by_peer(const Context& context, const Head& head);

// One thread, except for sample_raft_state(). Calls that can fail block on the destination.
class Ownership {
 public:
  explicit Ownership(const Context& context) : context_(context) {}

  // Finds the location of this store. It must succeed before the calls that take a timeline.
  absl::Status locate();
  // Options::location, or "" until it is known.
  const std::string& location() const { return location_; }
  // Call it often. A member that reaches the destination only after an election still has to
  // recognize what the previous leader wrote.
  void sample_raft_state();

  // Whether the writer has proved to be a peer of this member, and not of its copy or original.
  // A copy can make the same change, so unless this member has `joined`, Raft's state must agree.
  // REQUIRES: the head holds this member's history, and was read before `position` was taken.
  bool writer_is_peer(const std::string& timeline, const Head& head, const Position& position,
                      bool joined);
  // Writes the file for this store's location, once. REQUIRES: tip.confirmed.
  absl::Status record(const Tip& tip);

 private:
  const Context& context_;
  std::string location_;
  std::set<std::string> earlier_;  // the timelines that existed when this member started
  std::map<std::string, Revision> first_seen_;  // this member's revision then, by timeline
  std::string recorded_;                        // the last timeline of record()

  base::Mutex mutex_;
  // Kept only until this member has a timeline: a copy of an older backup passes through past
  // terms.
  std::set<std::string> past_raft_states_ ABSL_GUARDED_BY(mutex_);
  bool sampling_ ABSL_GUARDED_BY(mutex_) = true;
};

}  // namespace keelson::backup
