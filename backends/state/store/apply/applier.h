// Moves the engine: applies what the log has committed in batches, shows it to readers, then to
// watchers, and answers. After each batch it removes a slice of what is compacted, and from time to
// time it moves the parts that have something to do.
//
// There is no thread, no lock and no waiting in here: work goes in, and its effects are there when
// the call returns. So a simulation can run whole servers on one thread; apply_loop.h is the thin
// layer of threads above.
#pragma once

#include <vector>

#include "absl/status/status.h"
#include "api/base/clock.h"
#include "backends/state/store/apply/apply_lock.h"
#include "backends/state/store/apply/work.h"
#include "backends/state/store/auth/auth_guard.h"
#include "backends/state/store/common.h"
#include "backends/state/store/compaction/compaction_timer.h"
#include "backends/state/store/compaction/removal.h"
#include "backends/state/store/lease/leases.h"
#include "backends/state/store/membership/member_publisher.h"
#include "backends/state/store/read/reads.h"
#include "backends/state/store/snapshot/hashes.h"
#include "backends/state/store/values/eviction.h"
#include "backends/state/store/write/proposals.h"
#include "backends/state/store/write/quota.h"

namespace keelson::store {

class Applier {
 public:
  // The parts that it moves.
  struct Moved {
    Proposals& proposals;
    Reads& reads;
    Leases& leases;
    Introduction& introduction;
    Removal& removal;
    Hashes& hashes;
    SpaceWatch& space;
    CompactionTimer& compaction_timer;
    AuthGuard& auth;
    ValueWatch& values;
  };
  Applier(Common& common, const Moved& moved);

  // --- while the log recovers ---

  // An error means that the recovered state cannot be served.
  absl::Status recover(std::vector<Work>& work) KEELSON_WITH_TURN;
  // All of it has come; from here on watchers are told.
  void begin() KEELSON_WITH_TURN;

  // --- then ---

  // One round: this work, and whatever is due by now. Returns for how long there is nothing to do
  // unless work comes.
  base::Duration move(std::vector<Work>& work) KEELSON_WITH_TURN;
  // The work and a slice of removal only. True: there is more to remove. REQUIRES: commands on
  // keys whose values are in memory, not halted().
  bool apply_small(std::vector<Work>& work) KEELSON_WITH_TURN;
  // Something came after which nothing may be applied any more.
  bool halted() const KEELSON_WITH_TURN { return !halted_.ok(); }
  // Entries must wait for memory; move() without work makes room.
  bool holds_entries() KEELSON_WITH_TURN { return !halted() && moved_.values.holds_entries(); }
  bool introduced() const { return moved_.introduction.done(); }  // thread-safe

 private:
  void apply_all(std::vector<Work>& batch) KEELSON_WITH_TURN;
  void apply_one(Work& work, base::MonotonicTime& now) KEELSON_WITH_TURN;
  void apply_entry(Work& work, base::MonotonicTime& now) KEELSON_WITH_TURN;
  void install(Work& work) KEELSON_WITH_TURN;
  void publish() KEELSON_WITH_TURN;
  void answer_all() KEELSON_WITH_TURN;
  bool slice() KEELSON_WITH_TURN;
  void tick(base::MonotonicTime now) KEELSON_WITH_TURN;
  void watch_leader(base::MonotonicTime now) KEELSON_WITH_TURN;
  void tell_halted(std::vector<Work>& batch) KEELSON_WITH_TURN;
  absl::Status check_memory() KEELSON_WITH_TURN;
  void note_members() KEELSON_WITH_TURN;

  Common& common_;
  const Moved moved_;
  bool begun_ KEELSON_OF_TURN = false;
  std::vector<Answer> answers_ KEELSON_OF_TURN;
  Index applied_ KEELSON_OF_TURN;
  bool revoked_ KEELSON_OF_TURN = false;          // a lease, since the last publish
  bool members_changed_ KEELSON_OF_TURN = false;  // likewise
  base::MonotonicTime next_tick_ KEELSON_OF_TURN;
  absl::Status halted_ KEELSON_OF_TURN;  // why nothing is applied any more
  bool halt_told_ KEELSON_OF_TURN = false;
};

}  // namespace keelson::store
