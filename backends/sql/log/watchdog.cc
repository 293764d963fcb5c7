#include "backends/sql/log/watchdog.h"

namespace keelson::sql {

namespace {

constexpr base::Duration kInterval = std::chrono::milliseconds(200);
// For an exclusive database, it only ends requests that have waited for seconds.
constexpr base::Duration kExclusiveInterval = std::chrono::seconds(1);
constexpr base::Duration kReadTimeout = std::chrono::seconds(5);  // below etcd's request timeout
constexpr base::Duration kDrainTimeout = std::chrono::seconds(2);
constexpr base::Duration kFinishTimeout = std::chrono::seconds(5);

}  // namespace

void Watchdog::start() {
  thread_ = env_.threads.start("sql-watchdog", [this] { run(); });
}

void Watchdog::enter(Phase phase) {
  {
    const base::Lock lock(mutex_);
    phase_ = phase;
    wake_.notify_one();
  }
  if (phase == Phase::kStopped) thread_.reset();
}

bool Watchdog::wait_past(Phase phase, base::Duration timeout) {
  base::Lock lock(mutex_);
  return lock.wait_for(wake_, timeout,
                       [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return phase_ > phase; });
}

void Watchdog::run() {
  // An exclusive database gets no queries while there is nothing to write.
  const bool shared = !env_.database.exclusive();
  while (!wait_past(Phase::kRunning, shared ? kInterval : kExclusiveInterval)) {
    const base::MonotonicTime now = env_.clock.now();
    if (now.since_start > kReadTimeout) barrier_.expire({now.since_start - kReadTimeout});
    listener_.try_refuse_expired();
    if (shared) check_silence(now);
  }
  if (!shared ||
      (wait_past(Phase::kDraining, kDrainTimeout) && wait_past(Phase::kFinishing, kFinishTimeout)))
    return;
  KEELSON_LOG(env_.logger, kWarn,
              "timed out waiting for the database during shutdown; closing connections");
  env_.database.close();
}

// The log thread may be waiting for a commit whose synchronous standby is dead, so a barrier asks
// as well. If nothing responds, the kernel of a frozen server may be keeping the connections up.
void Watchdog::check_silence(base::MonotonicTime now) {
  if (!progress_.is_silent(now)) return reconnect_timer_.reset();
  if (listener_.available() && listener_.try_report_unavailable())
    KEELSON_LOG(env_.logger, kWarn, "the database is not responding");
  barrier_.request([](const backends::BarrierReply&) {});
  if (!reconnect_timer_.should_break(now, responses_.last_response())) return;
  KEELSON_LOG(env_.logger, kWarn, "the database is still not responding; reconnecting");
  env_.database.interrupt();
}

}  // namespace keelson::sql
