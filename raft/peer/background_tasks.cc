#include "raft/peer/background_tasks.h"

#include <utility>

namespace keelson::peer {

bool BackgroundTasks::start(const std::string& name, std::function<void()> body) {
  const base::Lock lock(mutex_);
  // Joining finished threads does not block.
  tasks_.remove_if([](const Task& task) { return task.done.load(); });
  if (stopped_ || tasks_.size() >= max_tasks_) return false;
  Task& task = tasks_.emplace_back();
  task.thread = threads_.start(name, [&task, run = std::move(body)] {
    run();
    task.done = true;
  });
  return true;
}

void BackgroundTasks::stop() {
  std::list<Task> running;
  {
    const base::Lock lock(mutex_);
    stopped_ = true;
    running.swap(tasks_);
  }
}

}  // namespace keelson::peer
