// The `locks` thread. The store, the watch hub and the I/O threads pass their results to it, so the
// rest of this module needs no mutex and never delays them.
#pragma once

#include <condition_variable>
#include <functional>
#include <memory>
#include <vector>

#include "api/base/clock.h"
#include "api/base/mutex.h"
#include "api/base/threads.h"

namespace keelson::concurrency {

// Thread-safe, except where noted.
class Worker {
 public:
  using Task = std::function<void()>;

  Worker(base::Threads& threads, const base::Clock& clock);

  // Tasks run in order. Returns false, and drops the task, after stop().
  bool post(Task task);
  // Runs `task` in the next round of retries; rounds are 100 ms apart. Worker thread only.
  void retry(Task task);
  // Runs the posted tasks, drops the retries and joins the thread. Required before destruction.
  void stop();

 private:
  void run();

  const base::Clock& clock_;
  std::vector<Task> retries_;
  base::MonotonicTime retry_at_;
  base::Mutex mutex_;
  std::condition_variable wake_;
  std::vector<Task> tasks_ ABSL_GUARDED_BY(mutex_);
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::unique_ptr<base::Thread> thread_;
};

}  // namespace keelson::concurrency
