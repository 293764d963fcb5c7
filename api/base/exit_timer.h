// Bounds the time that a crashing process spends on its last messages. Nobody may be reading its
// stderr, and a server that hung there would neither serve nor be restarted.
#pragma once

#include <sys/time.h>

#include <atomic>

namespace keelson::base {

inline std::atomic<bool> exit_timer_started = false;

// Makes the kernel send SIGALRM in three seconds. Later calls change nothing. Async-signal-safe.
inline void start_exit_timer() {
  if (exit_timer_started.exchange(true)) return;
  itimerval timer = {};
  timer.it_value.tv_sec = 3;
  setitimer(ITIMER_REAL, &timer, nullptr);
}

}  // namespace keelson::base
