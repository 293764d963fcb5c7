#include "backends/store/values/disk_readers.h"

#include <utility>

namespace keelson::store {

DiskReaders::DiskReaders(base::Threads& threads, std::string name, size_t max_threads,
                         std::function<void()> after_job)
    : threads_(threads),
      name_(std::move(name)),
      max_threads_(max_threads),
      after_job_(std::move(after_job)) {}

void DiskReaders::start() {
  const base::Lock lock(mutex_);
  running_ = true;
}

void DiskReaders::post(Job job) {
  {
    const base::Lock lock(mutex_);
    if (running_) {
      jobs_.push_back(std::move(job));
      if (jobs_.size() > idle_ && started_.size() < max_threads_)
        started_.push_back(threads_.start(name_, [this] { run(); }));
      wake_.notify_one();
      return;
    }
  }
  std::move(job)();
}

void DiskReaders::stop() {
  std::vector<std::unique_ptr<base::Thread>> joined;  // after the lock is released
  const base::Lock lock(mutex_);
  running_ = false;
  joined.swap(started_);
  wake_.notify_all();
}

void DiskReaders::run() {
  base::Lock lock(mutex_);
  while (true) {
    ++idle_;
    while (jobs_.empty() && running_) lock.wait(wake_);
    --idle_;
    if (jobs_.empty()) return;
    Job job = std::move(jobs_.front());
    jobs_.pop_front();
    lock.unlock();
    std::move(job)();
    job = nullptr;
    after_job_();
    lock.lock();
  }
}

}  // namespace keelson::store
