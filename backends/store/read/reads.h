// Reads of the published state, and the log's barriers before them.
#pragma once

#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/model/requests.h"
#include "api/model/store.h"
#include "backends/store/apply/turn.h"
#include "backends/store/common.h"
#include "backends/store/read/read_timer.h"
#include "backends/store/read/read_waiters.h"
#include "backends/store/worker.h"

namespace keelson::store {

class Reads {
 public:
  explicit Reads(Common& common);

  void start();    // the thread for ranges that had to wait for their barrier
  void stop();     // ends it
  void end_all();  // answers who still waits, once no thread of the store runs

  // --- thread-safe; as model::Store has them ---

  bool range_now(const model::RangeRequest& request, model::Reply& reply);
  void range(const model::RangeRequest& request, base::Done<model::Reply> done);
  void range_stream(const model::RangeRequest& request, base::Done<model::Store::CursorReply> done);
  // REQUIRES: the command is a transaction that only reads.
  void txn(model::Command command, base::Done<model::Reply> done);
  // Calls `done` with kNone once everything acknowledged before is visible.
  void barrier(base::Done<model::Error> done);

  // --- with the turn ---

  // Everything up to it is visible.
  void published(Index applied) KEELSON_WITH_TURN;
  // Those that wait for want of a leader ask the log again.
  void leader_is_there() KEELSON_WITH_TURN;
  // Those that have waited for too long.
  void expire(base::MonotonicTime now) KEELSON_WITH_TURN;

 private:
  model::Reply evaluate(const model::RangeRequest& request, ReadTimer::Read read);
  model::Reply evaluate(const model::Command& command, ReadTimer::Read read);  // a transaction
  void after_barrier(auto done, bool heavy);
  void after_held_barrier(base::MonotonicTime asked, base::Done<model::Error> done);

  Common& common_;
  ReadTimer timer_;
  ReadWaiters waiters_;
  Worker worker_;
};

}  // namespace keelson::store
