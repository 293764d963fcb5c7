// Serves ranges and read-only transactions from the published state. They never enter the log.
//
// A read takes these steps:
//   1. A linearizable read passes a barrier (barriers.h). range_now() skips that if the log has a
//      sole writer. While the old state is freed to load a snapshot (snapshot/key_release.h), every
//      read waits at the barrier, even a serializable one.
//   2. The Authorizer checks the caller, and the engine evaluates the request in memory, without a
//      lock. Without a barrier, that runs on the caller's thread, also for a large list. After one,
//      a get runs on the log's thread or the apply thread, and a list on a "store-read" thread.
//   3. If a value is evicted, or a large response lacks memory, the request is evaluated again on a
//      "disk-get" or "disk-list" thread, which may wait for the disk. It needs no second barrier,
//      since the state only gets newer. A wait for memory takes no thread.
//
// Thread-safe and non-blocking. Checked: a transaction here has no writes.
#pragma once

#include <optional>

#include "absl/functional/any_invocable.h"
#include "api/base/done.h"
#include "api/base/executor.h"
#include "api/model/requests.h"
#include "api/model/store.h"
#include "backends/contract/log.h"
#include "backends/state/store/apply/engine_slot.h"
#include "backends/state/store/auth/authorizer.h"
#include "backends/state/store/environment.h"
#include "backends/state/store/interfaces.h"
#include "backends/state/store/local_member.h"
#include "backends/state/store/read/barriers.h"
#include "backends/state/store/read/read_timer.h"

namespace keelson::store {

class Reads {
 public:
  struct Dependencies {
    const backends::Log& log;
    const LocalMember& member;
    const EngineSlot& slot;
    const Authorizer& authorizer;
    Barriers& barriers;
    WakeApplier wake;  // so that it caches what was read from disk, or evicts for a response
  };
  Reads(const Environment& env, const Dependencies& deps);

  // As in model::Store.
  model::Store::Wait range_now(const model::RangeRequest& request, model::Reply& reply);
  void range_from_disk(const model::RangeRequest& request, base::Done<model::Reply> done);
  void range(const model::RangeRequest& request, base::Done<model::Reply> done);
  void range_stream(const model::RangeRequest& request, base::Done<model::Store::CursorReply> done);
  void txn(model::Command command, base::Done<model::Reply> done);
  void history_from_disk(const model::HistoryRequest& request,
                         base::Done<model::HistoryChunk> done);

  // Waits for memory, by default for one request timeout at most. `then` may run on any thread.
  // REQUIRES: StoreOptions::memory_budget.
  void reserve(int64_t bytes, absl::AnyInvocable<void(base::Reservation, model::Error) &&> then,
               base::MemoryBudget::Priority priority = base::MemoryBudget::Priority::kNormal,
               std::optional<base::Duration> max_wait = std::nullopt);
  // Reads the evicted values that a write needs, so that applying it does not wait for the disk.
  // `then` gets the command back on a "disk-get" thread, with an error if it must not be proposed.
  void preload(model::Command command,
               absl::AnyInvocable<void(model::Command, model::Error) &&> then);

  void stop();  // waits for running disk reads, and fails the queued ones with kStopped

 private:
  // Unless the error is kNone, it must only fail its request. False: it waits for the ticket.
  using Attempt = absl::AnyInvocable<bool(model::Error, engine::MemoryTicket&)>;

  struct MemoryWait {
    base::MemoryBudget::Priority priority = base::MemoryBudget::Priority::kNormal;
    std::optional<base::Duration> limit = std::nullopt;  // as in reserve()
  };

  void post_attempt(base::Executor& readers, MemoryWait wait, Attempt attempt,
                    base::Reservation memory = nullptr, int64_t bytes = 0);
  model::Reply evaluate(const model::RangeRequest& request, ReadTimer::Read read,
                        engine::Evicted evicted, engine::MemoryTicket* ticket = nullptr);
  model::Reply evaluate(const model::Command& txn, ReadTimer::Read read, engine::Evicted evicted,
                        engine::MemoryTicket* ticket = nullptr);
  // `Request` is either of those two.
  template <class Request>
  void respond(Request request, ReadTimer::Read read, base::Done<model::Reply> done);
  template <class Request>
  void respond_from_disk(Request request, ReadTimer::Read read, base::Done<model::Reply> done);
  void open_stream(const model::RangeRequest& request, base::Done<model::Store::CursorReply> done);
  void after_barrier(bool one_key, base::Done<model::Error> done);
  bool has_keys() const { return !deps_.slot.read()->is_placeholder(); }

  const Environment env_;
  const Dependencies deps_;
  ReadTimer timer_;
  // Separate, so that lists delay neither gets nor watches.
  base::Executor key_readers_, range_readers_, history_readers_;
};

}  // namespace keelson::store
