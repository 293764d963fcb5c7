// The one thread of the log that never waits for the database. It fails requests that take too
// long, reports a silent database, breaks its connections, and limits the time of a shutdown.
#pragma once

#include <condition_variable>
#include <memory>

#include "api/base/mutex.h"
#include "backends/sql/log/barrier.h"
#include "backends/sql/log/listener_proxy.h"
#include "backends/sql/log/reconnect_timer.h"
#include "backends/sql/log/response_tracker.h"

namespace keelson::sql {

// The methods are the owner's.
class Watchdog {
 public:
  Watchdog(const Environment& env, const Progress& progress, ListenerProxy& listener,
           Barrier& barrier, const ResponseTracker& responses)
      : env_(env),
        progress_(progress),
        listener_(listener),
        barrier_(barrier),
        responses_(responses),
        reconnect_timer_(env.options.reconnect_after) {}

  enum class Phase : uint8_t { kRunning, kDraining, kFinishing, kStopped };

  void start();
  // kDraining: the last batch is being appended. kFinishing: maintenance ends. If either takes too
  // long, the database is closed. kStopped ends the thread.
  void enter(Phase phase);

 private:
  void run();
  void check_silence(base::MonotonicTime now);
  // False if the phase is still at most `phase` after `timeout`.
  bool wait_past(Phase phase, base::Duration timeout);

  const Environment& env_;
  const Progress& progress_;
  ListenerProxy& listener_;
  Barrier& barrier_;
  const ResponseTracker& responses_;
  ReconnectTimer reconnect_timer_;

  base::Mutex mutex_;
  std::condition_variable wake_;
  Phase phase_ ABSL_GUARDED_BY(mutex_) = Phase::kRunning;
  std::unique_ptr<base::Thread> thread_;
};

}  // namespace keelson::sql
