// Applies committed entries to the engine, and runs the store's periodic work between batches.
//
// It has no thread of its own and waits for nothing but evicted values that an entry needs, so a
// simulation can run whole servers on one thread. ApplyLoop calls it.
//
// After each batch it does these steps in order, so that a client that has its response can read
// its write:
//   1. publishes the state: reads see the whole batch from now on, and none of it before;
//   2. passes the events to the watch hub (model::EventSink);
//   3. calls Log::on_applied();
//   4. responds to the writes that this process proposed;
//   5. releases the reads whose barrier index is now applied.
//
// Invariants, checked:
//   1. Recovery comes before begin(), and rounds after it.
//   2. Nothing is applied after an entry or a checkpoint that could not be.
#pragma once

#include <atomic>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "api/base/clock.h"
#include "api/model/event_sink.h"
#include "backends/contract/log.h"
#include "backends/state/store/apply/apply_progress.h"
#include "backends/state/store/apply/engine_slot.h"
#include "backends/state/store/apply/work.h"
#include "backends/state/store/auth/auth_guard.h"
#include "backends/state/store/compaction/compaction_timer.h"
#include "backends/state/store/compaction/removal.h"
#include "backends/state/store/environment.h"
#include "backends/state/store/lease/leases.h"
#include "backends/state/store/local_member.h"
#include "backends/state/store/log_state.h"
#include "backends/state/store/membership/member_publisher.h"
#include "backends/state/store/read/barriers.h"
#include "backends/state/store/snapshot/hashes.h"
#include "backends/state/store/values/eviction.h"
#include "backends/state/store/write/proposals.h"
#include "backends/state/store/write/quota.h"

namespace keelson::store {

class Applier {
 public:
  struct Dependencies {
    backends::Log& log;
    const LocalMember& member;
    LogState& log_state;
    EngineSlot& slot;
    ApplyProgress& progress;
    // The components that have work to do under the apply lock. None of them calls the applier.
    Proposals& proposals;
    Barriers& barriers;
    Leases& leases;
    MemberPublisher& publisher;
    Removal& removal;
    Hashes& hashes;
    Quota& quota;
    CompactionTimer& compaction_timer;
    AuthGuard& auth;
    Eviction& eviction;
  };
  Applier(const Environment& env, const Dependencies& deps) : env_(env), deps_(deps) {}

  void set_event_sink(model::EventSink* sink) { sink_ = sink; }  // REQUIRES: before recovery

  // Applies work that the log replays at startup; watchers get no events for it. An error means
  // that the recovered state cannot be served.
  absl::Status recover(std::vector<Work>& batch) KEELSON_APPLY_LOCKED;
  void begin() KEELSON_APPLY_LOCKED;  // ends the recovery

  // One round: the batch, which may be empty, a slice of eviction and compaction, and the timers
  // that are due. Returns the time until the next round is due.
  base::Duration run_round(std::vector<Work>& batch) KEELSON_APPLY_LOCKED;
  // Whether the batch can be applied without waiting for the disk or for memory.
  bool can_apply_now(const std::vector<Work>& batch) KEELSON_APPLY_LOCKED;
  // A round without the timers. True if another round is due at once. REQUIRES: can_apply_now().
  bool apply_now(std::vector<Work>& batch) KEELSON_APPLY_LOCKED;
  // Entries must wait until rounds without any have evicted values.
  bool needs_memory() KEELSON_APPLY_LOCKED { return halt_.ok() && deps_.eviction.must_wait(); }
  // Such a round. Lease renewals wait behind the entries. If that lasts so long that their
  // clients give up, the whole wait does not count against any lease. Returns the time until the
  // next round is due.
  base::Duration wait_for_memory() KEELSON_APPLY_LOCKED;

  bool is_learner() const { return learner_; }  // as published; thread-safe

 private:
  struct Response {
    base::Done<model::Reply> done;
    model::Reply reply;
  };

  base::Duration run_periodic_work() KEELSON_APPLY_LOCKED;
  bool renewals_are_starved(base::MonotonicTime now) const KEELSON_APPLY_LOCKED;
  void end_wait_for_memory() KEELSON_APPLY_LOCKED;
  void apply_batch(std::vector<Work>& batch) KEELSON_APPLY_LOCKED;
  void apply(Work& work, base::MonotonicTime& now) KEELSON_APPLY_LOCKED;
  void apply_bump(Work& work, base::MonotonicTime& now) KEELSON_APPLY_LOCKED;
  void apply_entry(Work& work, base::MonotonicTime& now) KEELSON_APPLY_LOCKED;
  void queue_response(Work& work, engine::Applied applied,
                      base::MonotonicTime now) KEELSON_APPLY_LOCKED;
  void install(Work& work) KEELSON_APPLY_LOCKED;
  void publish() KEELSON_APPLY_LOCKED;
  void note_progress() KEELSON_APPLY_LOCKED;
  bool run_slice() KEELSON_APPLY_LOCKED;
  void tick(base::MonotonicTime now) KEELSON_APPLY_LOCKED;
  void check_leader(base::MonotonicTime now) KEELSON_APPLY_LOCKED;
  void report_halt(std::vector<Work>& batch) KEELSON_APPLY_LOCKED;
  absl::Status check_memory() KEELSON_APPLY_LOCKED;
  void update_learner() KEELSON_APPLY_LOCKED;

  const Environment env_;
  const Dependencies deps_;
  model::EventSink* sink_ = nullptr;
  std::atomic<bool> learner_{false};
  bool begun_ ABSL_GUARDED_BY(apply_lock) = false;
  Index applied_ ABSL_GUARDED_BY(apply_lock);
  // Since the last publication:
  std::vector<Response> responses_ ABSL_GUARDED_BY(apply_lock);
  bool lease_revoked_ ABSL_GUARDED_BY(apply_lock) = false;
  bool bumped_ ABSL_GUARDED_BY(apply_lock) = false;
  bool members_changed_ ABSL_GUARDED_BY(apply_lock) = false;

  // Renewals have waited for memory since then.
  std::optional<base::MonotonicTime> renewals_wait_since_ ABSL_GUARDED_BY(apply_lock);
  base::MonotonicTime next_tick_ ABSL_GUARDED_BY(apply_lock);
  absl::Status halt_ ABSL_GUARDED_BY(apply_lock);  // why nothing is applied any more
  bool halt_reported_ ABSL_GUARDED_BY(apply_lock) = false;
};

}  // namespace keelson::store
