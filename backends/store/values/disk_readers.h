// The threads on which requests wait for evicted values.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "api/base/mutex.h"
#include "api/base/threads.h"

namespace keelson::store {

// Thread-safe. Threads are started on demand. Before start() and after stop(), a job runs in
// post().
class DiskReaders {
 public:
  using Job = absl::AnyInvocable<void() &&>;

  // `after_job` runs after each job, on its thread.
  DiskReaders(base::Threads& threads, std::string name, size_t max_threads,
              std::function<void()> after_job);

  void start();
  void post(Job job);
  // Runs what was posted before, then ends the threads.
  void stop();

 private:
  void run();

  base::Threads& threads_;
  const std::string name_;
  const size_t max_threads_;
  const std::function<void()> after_job_;
  base::Mutex mutex_;
  std::condition_variable wake_;
  std::deque<Job> jobs_ ABSL_GUARDED_BY(mutex_);
  size_t idle_ ABSL_GUARDED_BY(mutex_) = 0;
  bool running_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<std::unique_ptr<base::Thread>> started_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::store
