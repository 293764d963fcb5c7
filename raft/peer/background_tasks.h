// Runs a bounded number of tasks, each on its own thread. Used to read and write snapshots, because
// I/O threads must not wait for the disk.
#pragma once

#include <atomic>
#include <functional>
#include <list>
#include <memory>
#include <string>

#include "api/base/mutex.h"
#include "api/base/threads.h"

namespace keelson::peer {

// Thread-safe.
class BackgroundTasks {
 public:
  BackgroundTasks(base::Threads& threads, size_t max_tasks)
      : threads_(threads), max_tasks_(max_tasks) {}

  // Returns false if `max_tasks` are already running or stop() was called.
  bool start(const std::string& name, std::function<void()> body);
  // Rejects new tasks and joins the running ones, which the caller must have cancelled.
  void stop();

 private:
  struct Task {
    std::unique_ptr<base::Thread> thread;
    std::atomic<bool> done{false};
  };

  base::Threads& threads_;
  const size_t max_tasks_;
  base::Mutex mutex_;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::list<Task> tasks_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::peer
