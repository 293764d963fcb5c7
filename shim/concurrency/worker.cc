#include "shim/concurrency/worker.h"

#include <utility>

namespace keelson::concurrency {

Worker::Worker(base::Threads& threads, const base::Clock& clock) : clock_(clock) {
  thread_ = threads.start("locks", [this] { run(); });
}

bool Worker::post(Task task) {
  base::Lock lock(mutex_);
  if (stopped_) return false;
  tasks_.push_back(std::move(task));
  wake_.notify_one();
  return true;
}

void Worker::retry(Task task) {
  if (retries_.empty()) retry_at_ = clock_.now() + std::chrono::milliseconds(100);
  retries_.push_back(std::move(task));
}

void Worker::stop() {
  {
    base::Lock lock(mutex_);
    stopped_ = true;
    wake_.notify_one();
  }
  thread_.reset();
  retries_.clear();
}

void Worker::run() {
  for (bool last = false; !last;) {
    std::vector<Task> tasks;
    {
      base::Lock lock(mutex_);
      const base::Duration limit =
          retries_.empty() ? std::chrono::hours(1) : retry_at_ - clock_.now();
      lock.wait_for(wake_, limit, [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
        return stopped_ || !tasks_.empty();
      });
      tasks.swap(tasks_);
      last = stopped_;
    }
    for (Task& task : tasks) std::exchange(task, nullptr)();
    if (clock_.now() < retry_at_) continue;
    for (const Task& task : std::exchange(retries_, {})) task();
  }
}

}  // namespace keelson::concurrency
