// A thread whose work is divided into steps, none of which waits for another thread.
//
// Where a loop would block on a condition, the owner of a worker records what it waits for and
// ends the step. Whoever changes that condition calls wake(). The server gives each worker a
// thread. A simulation runs the same steps in an order of its choice, so a missing wake() or a
// circular wait shows there as work that never finishes.
#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <memory>
#include <string>

#include "api/base/clock.h"
#include "api/base/mutex.h"
#include "api/base/threads.h"
#include "api/base/wake_batch.h"

namespace keelson::base {

// Steps never overlap, and each sees what the previous one wrote.
class Worker {
 public:
  // A step returns the time after which the next is due, even if nobody calls wake().
  using Step = std::function<Duration()>;
  static constexpr Duration kAtOnce = Duration::zero();
  static constexpr Duration kWhenWoken = Duration::max();

  // `name` is that of the thread. `threads` must be valid until stop() has returned.
  Worker(Threads& threads, std::string name, Step step);
  ~Worker() { stop(); }
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;

  // --- For the owner, on one thread at a time ---

  // The first step is due at once. REQUIRES: neither started nor stopped.
  void start();
  bool running() const { return thread_ != nullptr; }
  // Waits for the step in progress; none follows. Idempotent. REQUIRES: not called by a step.
  void stop();

  // --- Thread-safe, also before start() and after stop() ---

  // A step will begin after this call.
  void wake();
  // Likewise, but a sleeping thread is only notified at the end of the caller's WakeBatch.
  void wake_after_batch();

  // --- For an implementation of Threads ---

  const std::string& name() const { return name_; }
  bool woken() const { return woken_; }
  Duration run_step();
  void run_until_stopped();

 private:
  struct Signal final : Wakeable {
    void wake() override { changed.notify_one(); }
    std::condition_variable changed;
  };

  bool mark_woken();
  void sleep(Duration limit);

  Threads& threads_;
  const std::string name_;
  const Step step_;
  const std::shared_ptr<Signal> signal_ = std::make_shared<Signal>();
  Mutex mutex_;  // held from setting `sleeping_` until the thread waits for the signal
  std::atomic<bool> woken_{true};
  std::atomic<bool> sleeping_{false};
  std::atomic<bool> stopped_{false};
  std::unique_ptr<Thread> thread_;
};

}  // namespace keelson::base
