// Renews leases, reports their TTLs, and proposes the revocation of expired ones. Grants and
// revokes of clients are ordinary writes.
//
// Only the leader knows the deadlines, so other members forward to it. The leader responds after a
// read barrier. A call that finds no leader is retried until the request timeout. On a shared
// database, renewals go through the log instead, and any instance may propose an expiry.
//
// A renewal counts from its arrival at the leader: its lease does not expire while it waits for the
// barrier, however slow the quorum or the applier is.
//
// Checked: a member uses its deadlines only when it leads and has applied that leadership.
#pragma once

#include <unordered_set>

#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/base/mutex.h"
#include "api/model/store.h"
#include "backends/contract/log.h"
#include "backends/state/engine/engine.h"
#include "backends/state/store/apply/engine_slot.h"
#include "backends/state/store/auth/authorizer.h"
#include "backends/state/store/environment.h"
#include "backends/state/store/interfaces.h"
#include "backends/state/store/lease/lease_checkpoints.h"
#include "backends/state/store/local_member.h"
#include "backends/state/store/log_state.h"
#include "backends/state/store/wait_list.h"

namespace keelson::store {

class Leases {
 public:
  struct Dependencies {
    const backends::Log& log;
    const LocalMember& member;
    const LogState& log_state;
    EngineSlot& slot;
    const Authorizer& authorizer;
    ReadBarrier& barrier;
    Proposer& proposer;
  };
  Leases(const Environment& env, const Dependencies& deps)
      : env_(env), deps_(deps), checkpoints_(env, {deps.slot, deps.authorizer, deps.proposer}) {}

  // Thread-safe and non-blocking.

  // As in model::Store.
  void keep_alive(LeaseId id, base::Done<model::LeaseReply> done);
  void time_to_live(LeaseId id, bool keys, base::Done<model::LeaseReply> done);
  // Routes the waiting calls again. Call it periodically, and after a revoke, a change of the
  // leader or the stop.
  void retry_all();
  // How long this instance of a shared database leaves periodic work to those with lower IDs, so
  // that not all of them propose it. Correctness does not depend on it.
  base::Duration backoff() const;
  // Whether a renewal is served only once earlier entries are applied.
  bool renewals_need_applier() const {
    return deps_.member.leaderless() || !deps_.log.sole_writer();
  }

  // Gives every lease its full TTL, because this member has become the leader.
  void reset_deadlines(base::MonotonicTime now) KEELSON_APPLY_LOCKED;
  // With a term's first empty entry all earlier terms are applied, so a leader resets the deadlines
  // again. At a later one, leases may have expired whose revokes are pending.
  void on_empty_entry(Term term, base::MonotonicTime now) KEELSON_APPLY_LOCKED;
  // At the leader, proposes revokes and lease checkpoints. A lost revoke is proposed again after
  // the request timeout.
  void expire(base::MonotonicTime now) KEELSON_APPLY_LOCKED;

 private:
  // A keep-alive or TimeToLive request in progress.
  struct Call {
    LeaseQuestion request;
    base::MonotonicTime started;
    base::Done<model::LeaseReply> done;
    LeaderState leader = {};  // when the call was last routed
    bool confirmed = false;   // a quorum confirmed that leadership after the call arrived
  };

  static void fail(Call call, model::Error error);
  void route(Call call);
  void forward(const model::Member& leader, Call call);
  void confirm_leadership(Call call);
  void begin_confirming(LeaseId id);
  void end_confirming(LeaseId id);
  void extend_confirming(base::MonotonicTime now);
  void retry_later(Call call);
  void retry_now(LeaseId id);
  void serve(Call call);
  void serve_leaderless(Call call);
  void read_after_barrier(Call call);
  model::LeaseReply read(const LeaseQuestion& request);
  engine::LeaseRenewal renew(LeaseId id, model::LeaseReply& reply);
  void await_revoke(Call call);
  void clear_remainder(model::LeaseReply reply, Call call);
  void keep_alive_in_log(LeaseId id, base::Done<model::LeaseReply> done);

  const Environment env_;
  const Dependencies deps_;
  WaitList<Call> waiting_;  // for a leader, for a retry, or for the revoke of their expired lease
  base::Mutex confirming_mutex_;
  // The leases of the renewals that wait for their barrier.
  std::unordered_multiset<LeaseId> confirming_ ABSL_GUARDED_BY(confirming_mutex_);
  LeaseCheckpoints checkpoints_;
  Term last_empty_entry_ ABSL_GUARDED_BY(apply_lock);
  Term deadlines_reset_in_ ABSL_GUARDED_BY(apply_lock);
};

}  // namespace keelson::store
