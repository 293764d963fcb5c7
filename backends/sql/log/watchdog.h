// The one thread of the log that never waits for the database. It fails requests that take too
// long, reports a silent database, breaks its connections, and limits the time of a shutdown.
#pragma once

#include <condition_variable>
#include <memory>
#include <optional>

#include "api/base/mutex.h"
#include "backends/sql/log/barrier.h"
#include "backends/sql/log/listener_proxy.h"

namespace keelson::sql {

// The methods are the owner's.
class Watchdog {
 public:
  Watchdog(const Environment& env, const Progress& progress, ListenerProxy& listener,
           Barrier& barrier)
      : env_(env), progress_(progress), listener_(listener), barrier_(barrier) {}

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
  base::Duration reconnect_delay_{0};
  std::optional<base::MonotonicTime> next_reconnect_;  // while the database is silent

  base::Mutex mutex_;
  std::condition_variable wake_;
  Phase phase_ ABSL_GUARDED_BY(mutex_) = Phase::kRunning;
  std::unique_ptr<base::Thread> thread_;
};

}  // namespace keelson::sql
