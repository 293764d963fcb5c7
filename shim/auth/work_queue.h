// Threads for work that is too slow for an I/O thread, with a bound on what waits for them.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "api/base/done.h"
#include "api/base/mutex.h"
#include "api/base/threads.h"
#include "api/model/errors.h"

namespace keelson::auth {

// Thread-safe. Threads start when they are needed, so a server without auth has none.
class WorkQueue {
 public:
  // Each request counts as its size plus kRequestOverhead: about 16,000 small ones fit.
  static constexpr size_t kMaxBytes = size_t{64} << 20, kRequestOverhead = 4096;
  // Holds a request's share of kMaxBytes until it is destroyed. Must not outlive the queue.
  using Reservation = std::shared_ptr<void>;

  WorkQueue(base::Threads& threads, std::string name, size_t max_threads)
      : threads_(threads), name_(std::move(name)), max_threads_(max_threads) {}
  ~WorkQueue() { stop(); }

  // Null if the queue is full. A request holds one from its arrival to its last job.
  Reservation reserve(size_t bytes);
  // Calls `job` with kNone on a worker, or with kStopped on any thread once stop() was called.
  void post(base::Done<model::Error> job);
  // Waits for the jobs that are running. REQUIRES: not called by a job.
  void stop();

 private:
  void run();

  base::Threads& threads_;
  const std::string name_;
  const size_t max_threads_;
  std::atomic<size_t> reserved_{0};
  base::Mutex mutex_;
  std::condition_variable wake_;
  std::deque<base::Done<model::Error>> jobs_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::unique_ptr<base::Thread>> workers_ ABSL_GUARDED_BY(mutex_);
  size_t idle_ ABSL_GUARDED_BY(mutex_) = 0;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace keelson::auth
