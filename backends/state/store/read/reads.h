// Reads of the published state, and the log's barriers before them.
#pragma once

#include <functional>

#include "absl/functional/any_invocable.h"
#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/base/executor.h"
#include "api/model/requests.h"
#include "api/model/store.h"
#include "backends/state/store/apply/apply_lock.h"
#include "backends/state/store/common.h"
#include "backends/state/store/read/read_timer.h"
#include "backends/state/store/read/read_waiters.h"

namespace keelson::store {

class Reads {
 public:
  // `wake` makes the apply thread look at the values that were read from disk.
  Reads(Common& common, const std::function<void()>& wake);

  void stop();     // ends the threads for ranges that wait for their barrier or for the disk
  void end_all();  // answers who still waits, once no thread of the store runs

  // --- thread-safe; as model::Store has them ---

  model::Store::Wait range_now(const model::RangeRequest& request, model::Reply& reply);
  void range_from_disk(const model::RangeRequest& request, base::Done<model::Reply> done);
  void range(const model::RangeRequest& request, base::Done<model::Reply> done);
  void range_stream(const model::RangeRequest& request, base::Done<model::Store::CursorReply> done);
  // REQUIRES: the command is a transaction that only reads.
  void txn(model::Command command, base::Done<model::Reply> done);
  // Reads the evicted values that a write needs, so that applying it does not wait for the disk.
  // `then` gets the command back on another thread, with an error if it must not be proposed.
  void preload(model::Command command,
               absl::AnyInvocable<void(model::Command, model::Error) &&> then);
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
  model::Reply evaluate(const model::RangeRequest& request, ReadTimer::Read read,
                        engine::Evicted evicted);
  model::Reply evaluate(const model::Command& txn, ReadTimer::Read read, engine::Evicted evicted);
  // Responds at once, or from a thread that waits for the disk.
  template <class Request>
  void respond(Request request, ReadTimer::Read read, base::Done<model::Reply> done);
  template <class Request>
  void respond_from_disk(Request request, ReadTimer::Read read, base::Done<model::Reply> done);
  void open_stream(const model::RangeRequest& request, base::Done<model::Store::CursorReply> done);
  void after_barrier(auto done, bool heavy);
  void after_held_barrier(base::MonotonicTime asked, base::Done<model::Error> done);

  Common& common_;
  ReadTimer timer_;
  ReadWaiters waiters_;
  base::Executor cached_readers_;  // for ranges that waited for a barrier; these never block
  base::Executor key_readers_, range_readers_;  // apart, so that lists do not delay gets
};

}  // namespace keelson::store
