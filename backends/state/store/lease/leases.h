// Leases as one process sees them: renewals, times to live, and the end of those whose time is
// over.
//
// Only the leader knows the deadlines, so other members forward to it. The leader responds after a
// ReadIndex barrier. A call that finds no leader is retried until the request timeout.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/model/store.h"
#include "backends/state/engine/engine.h"
#include "backends/state/store/apply/apply_lock.h"
#include "backends/state/store/common.h"
#include "backends/state/store/lease/lease_checkpoints.h"
#include "backends/state/store/lease/renewal_waiters.h"
#include "backends/state/store/read/reads.h"
#include "backends/state/store/write/propose.h"

namespace keelson::store {

class Leases {
 public:
  Leases(Common& common, Reads& reads, Propose propose, ProposeAsLeader as_leader);

  // --- thread-safe; as model::Store has them ---

  void keep_alive(LeaseId id, base::Done<model::LeaseReply> done);
  void time_to_live(LeaseId id, bool keys, base::Done<model::LeaseReply> done);

  // --- with the turn ---

  // Leadership is applied in the log's order.
  void lead(const backends::Leadership& leadership, base::MonotonicTime now) KEELSON_WITH_TURN;
  // An empty entry is applied. With a term's first one everything of earlier terms is, so deadlines
  // start here; at a later one leases may have ended whose revokes are under way.
  void begin_term(Term term, base::MonotonicTime now) KEELSON_WITH_TURN;
  // After anything that may have ended a lease or let this process renew; also once no thread of
  // the store runs. One atomic load while nobody waits.
  void try_again() KEELSON_WITH_TURN;
  // Proposes the end of leases whose time is over, if that is for this process to do. A proposal
  // that is lost is repeated once a request would have timed out. Also proposes lease checkpoints.
  void expire(base::MonotonicTime now) KEELSON_WITH_TURN;
  // How much later than the others this process does what one of several equal ones has to, so that
  // not all of them do: the first of the live ones acts, the next one when it does not. No rule
  // depends on it.
  base::Duration delay();

 private:
  void route(LeaseCall call);
  void forward(const model::Member& leader, LeaseCall call);
  void confirm_leadership(LeaseCall call);
  void retry_later(LeaseCall call);
  void retry_now(LeaseId id);
  void serve(LeaseCall call);
  void serve_leaderless(LeaseCall call);
  void read_after_barrier(LeaseCall call);
  model::LeaseReply read(const LeaseQuestion& request);
  engine::LeaseRenewal renew(LeaseId id, model::LeaseReply& reply);
  void await_revoke(LeaseCall call);
  void clear_remainder(model::LeaseReply reply, LeaseCall call);
  void keep_alive_in_log(LeaseId id, base::Done<model::LeaseReply> done);
  // The leader, if it is another member and its URLs are known.
  std::optional<model::Member> other_leader() const;
  void rearm(base::MonotonicTime now) KEELSON_WITH_TURN;

  Common& common_;
  Reads& reads_;
  const Propose propose_;
  const ProposeAsLeader propose_as_leader_;
  RenewalWaiters renewals_;
  LeaseCheckpoints checkpoints_;
  std::atomic<uint64_t> leaderships_applied_{0};
  Term begun_ KEELSON_OF_TURN;
};

}  // namespace keelson::store
