// Read barriers, which make reads linearizable: etcd's ReadIndex, for any log.
//
// A barrier has two steps. Log::read_barrier() returns an index that covers every acknowledged
// write. Then the read waits until this process has published that entry. Entry indexes are
// comparable only within one history, so it also waits for the checkpoints that the log has
// announced by then (LogState::installs()).
//
// Thread-safe and non-blocking. The wait for the entry ends with kTimeout after the request
// timeout.
#pragma once

#include <cstdint>
#include <vector>

#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/base/executor.h"
#include "backends/contract/log.h"
#include "backends/state/store/apply/engine_slot.h"
#include "backends/state/store/environment.h"
#include "backends/state/store/interfaces.h"
#include "backends/state/store/local_member.h"
#include "backends/state/store/log_state.h"
#include "backends/state/store/wait_list.h"

namespace keelson::store {

class Barriers final : public ReadBarrier {
 public:
  struct Dependencies {
    backends::Log& log;
    const LocalMember& member;
    const LogState& log_state;
    const EngineSlot& slot;
  };
  Barriers(const Environment& env, const Dependencies& deps);

  void wait(base::Done<model::Error> done) override { pass(std::move(done), false); }
  // For a `done` that reads many keys. It runs on a "store-read" thread, so that it delays neither
  // the log nor the apply thread. A sole writer's barrier completes on the caller's thread instead.
  void wait_for_range(base::Done<model::Error> done) { pass(std::move(done), true); }
  // wait_for_range() for RangeStream, which clients do not retry. If the log has no leader or no
  // database, it tries again until the request timeout has passed since `started`.
  void wait_with_retries(base::MonotonicTime started, base::Done<model::Error> done);

  // Fails all waiting reads with kStopped. REQUIRES: the member has stopped.
  void stop();

  // Releases the reads that wait for entries up to `applied`.
  void on_published(Index applied) KEELSON_APPLY_LOCKED;
  // Call it periodically while there is a leader.
  void retry_failed() KEELSON_APPLY_LOCKED;
  void expire(base::MonotonicTime now);  // from any thread

 private:
  struct Waiting {
    Index index;
    uint32_t installs = 0;  // announced when the log returned the index
    base::MonotonicTime started;
    base::Done<model::Error> done;
  };

  void pass(base::Done<model::Error> done, bool offload);
  void wait_for_entry(Index index, base::Done<model::Error> done, bool offload);
  void release(Index applied, uint32_t installs);
  static void complete(std::vector<Waiting> reads, model::Error error);

  const Environment env_;
  const Dependencies deps_;
  WaitList<Waiting> behind_;  // their entry is not published yet
  WaitList<Waiting> failed_;  // the log has returned no index
  base::Executor readers_;
};

}  // namespace keelson::store
