#include "backends/store/snapshot/snapshot_threads.h"

#include <utility>

namespace keelson::store {

bool SnapshotThreads::start(std::function<void()> job) {
  base::Lock lock(mutex_);
  if (stopped_) return false;
  // Those that are over have only to be joined.
  std::erase_if(running_, [](const Running& running) { return running.over; });
  Running& mine = running_.emplace_back();
  mine.thread = threads_.start("snapshot", [this, &mine, job = std::move(job)] {
    job();
    base::Lock over(mutex_);
    mine.over = true;
  });
  return true;
}

void SnapshotThreads::stop() {
  std::list<Running> left;
  {
    base::Lock lock(mutex_);
    stopped_ = true;
    left.swap(running_);  // whose elements stay where they are
  }
  left.clear();
}

}  // namespace keelson::store
