// What the log has reported about its leader, and about installations: checkpoints that replace the
// state, as Raft's InstallSnapshot does.
//
// The store takes the leadership only from here, also for Status.
//
// Readers get values whose fields belong together, so they need no rule for the order of reading.
// Invariants, all checked:
//   1. A member that leads knows itself as the leader.
//   2. A leadership is reported before it is applied.
//   3. An installation is announced before it is published.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

#include "api/base/clock.h"
#include "api/base/mutex.h"
#include "backends/contract/log.h"

namespace keelson::store {

// As last reported, which may be ahead of the applied entries.
struct LeaderState : backends::Leadership {
  uint64_t reports = 0;          // counts on_leadership()
  uint64_t reports_applied = 0;  // how many of those the apply thread has reached
  bool lost = false;             // there has been no leader for three election timeouts

  bool has_leader() const { return leader != MemberId(); }
  // Only then are the lease deadlines valid.
  bool settled() const { return reports_applied == reports; }
};

// Counts of installed checkpoints. From its announcement on, the log's indexes refer to the new
// state, but readers see the old one until the apply thread has published it.
struct Installs {
  uint32_t announced = 0, published = 0;

  bool pending() const { return announced != published; }
};

// Thread-safe; each writer is named below.
class LogState {
 public:
  explicit LogState(base::Duration election_timeout) : lost_after_(3 * election_timeout) {}

  LeaderState leader() const;
  // Takes no lock, since every linearizable read calls it.
  Installs installs() const {
    const uint64_t both = installs_;
    return {static_cast<uint32_t>(both >> 32), static_cast<uint32_t>(both)};
  }

  // By the log's listener. Returns whether another member has become the leader.
  bool set_leadership(const backends::Leadership& leadership);
  void announce_install() { installs_ += uint64_t{1} << 32; }

  // By the applier, in the log's order: once it has reset the lease deadlines, and once readers see
  // the new state.
  void mark_leadership_applied();
  void publish_install();
  // By the applier, periodically. Returns whether LeaderState::lost has changed.
  bool check_leader(base::MonotonicTime now);

 private:
  const base::Duration lost_after_;
  std::atomic<uint64_t> installs_{0};
  mutable base::Mutex mutex_;
  LeaderState leader_ ABSL_GUARDED_BY(mutex_);
  std::optional<base::MonotonicTime> absent_since_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::store
