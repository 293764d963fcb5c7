// One thread for each snapshot that is given out, since it waits for the client that reads it.
#pragma once

#include <functional>
#include <list>
#include <memory>

#include "api/base/mutex.h"
#include "api/base/threads.h"

namespace keelson::store {

// Thread-safe.
class SnapshotThreads {
 public:
  explicit SnapshotThreads(base::Threads& threads) : threads_(threads) {}

  // Runs `job` on a thread of its own. False, and nothing done, after stop().
  bool start(std::function<void()> job);
  // Waits for all jobs, which must have been told to end.
  void stop();

 private:
  struct Running {
    bool over = false;  // with running_
    std::unique_ptr<base::Thread> thread;
  };

  base::Threads& threads_;
  base::Mutex mutex_;
  std::list<Running> running_ ABSL_GUARDED_BY(mutex_);
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace keelson::store
