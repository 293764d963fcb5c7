// Bounds the time that a crashing process spends on its last messages. Nobody may be reading its
// stderr, and a server that hung there would neither serve nor be restarted.
#pragma once

#include <sys/time.h>

#include <atomic>

namespace keelson::base {

// Makes the kernel send SIGALRM in three seconds. Later calls change nothing. Async-signal-safe.
inline void start_exit_timer() {
  static std::atomic_flag started;
  if (started.test_and_set()) return;
  itimerval timer = {};
  timer.it_value.tv_sec = 3;
  setitimer(ITIMER_REAL, &timer, nullptr);
}

}  // namespace keelson::base
