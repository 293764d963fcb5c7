// Runs blocking code in simulated time. Each task has a thread, but only one runs at a time, so a
// seed replays the same interleaving.
#pragma once

#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <thread>
#include <utility>

#include "api/base/clock.h"

namespace keelson::backup::sim {

// The thread that creates it is the first task. Only the running task may call it.
class Scheduler {
 public:
  base::Duration now() const { return now_; }

  // The caller joins the thread, after `body` has returned.
  std::jthread start(std::function<void()> body) {
    const auto turn = std::make_shared<Turn>();
    queue_.emplace(now_, turn.get());
    return std::jthread([this, turn, body = std::move(body)] {
      await(*turn);
      body();
      run_next();
    });
  }

  void sleep(base::Duration time) {
    Turn turn;
    queue_.emplace(now_ + time, &turn);
    run_next();
    await(turn);
  }

 private:
  struct Turn {
    std::condition_variable changed;
    bool due = false;
  };

  void await(Turn& turn) {
    std::unique_lock lock(mutex_);
    turn.changed.wait(lock, [&] { return turn.due; });
  }

  void run_next() {
    const std::lock_guard lock(mutex_);
    const auto next = queue_.extract(queue_.begin());
    now_ = next.key();
    next.mapped()->due = true;
    next.mapped()->changed.notify_one();
  }

  std::mutex mutex_;
  base::Duration now_{0};
  std::multimap<base::Duration, Turn*> queue_;
};

}  // namespace keelson::backup::sim
