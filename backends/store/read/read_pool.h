// The threads for reads that take long: those that wait for evicted values, and ranges.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "api/base/clock.h"
#include "api/base/mutex.h"
#include "api/base/threads.h"
#include "api/model/errors.h"

namespace keelson::store {

// Thread-safe. Threads are started on demand. Before start() and after stop(), a job runs in
// post().
class ReadPool {
 public:
  // A job that gets an error must fail its request with that, and not touch the disk.
  using Job = absl::AnyInvocable<void(model::Error) &&>;

  // `after_job` runs after each job, on its thread.
  ReadPool(base::Threads& threads, const base::Clock& clock, std::string name, size_t max_threads,
           std::function<void()> after_job);

  void start();
  // The job gets kRequestTooManyRequests if the queue is full, kTimeout if no thread was free
  // within `timeout`, by when its client has given up, and kStopped if stop() came first.
  void post(base::Duration timeout, Job job);
  // Fails what still waits, then ends the threads.
  void stop();

 private:
  struct Waiting {
    base::MonotonicTime deadline;
    Job job;
  };

  void run();

  base::Threads& threads_;
  const base::Clock& clock_;
  const std::string name_;
  const size_t max_threads_;
  const std::function<void()> after_job_;
  base::Mutex mutex_;
  std::condition_variable wake_;
  std::deque<Waiting> jobs_ ABSL_GUARDED_BY(mutex_);
  size_t idle_ ABSL_GUARDED_BY(mutex_) = 0;
  bool running_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<std::unique_ptr<base::Thread>> started_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::store
