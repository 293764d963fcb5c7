#include "shim/auth/work_queue.h"

namespace keelson::auth {

WorkQueue::Reservation WorkQueue::reserve(size_t bytes) {
  bytes += kRequestOverhead;
  const bool full = reserved_.fetch_add(bytes) >= kMaxBytes;
  Reservation reservation(this, [bytes](WorkQueue* queue) { queue->reserved_ -= bytes; });
  return full ? nullptr : reservation;
}

void WorkQueue::post(base::Done<model::Error> job) {
  {
    base::Lock lock(mutex_);
    if (!stopped_) {
      jobs_.push_back(std::move(job));
      if (jobs_.size() > idle_ && workers_.size() < max_threads_) {
        workers_.push_back(threads_.start(name_, [this] { run(); }));
      }
      return wake_.notify_one();
    }
  }
  std::move(job)(model::Error::kStopped);
}

void WorkQueue::stop() {
  std::vector<std::unique_ptr<base::Thread>> workers;  // joined after the lock is released
  base::Lock lock(mutex_);
  stopped_ = true;
  workers.swap(workers_);
  wake_.notify_all();
}

void WorkQueue::run() {
  while (true) {
    base::Lock lock(mutex_);
    ++idle_;
    while (jobs_.empty() && !stopped_) lock.wait(wake_);
    --idle_;
    if (jobs_.empty()) return;
    base::Done<model::Error> job = std::move(jobs_.front());
    jobs_.pop_front();
    const model::Error error = stopped_ ? model::Error::kStopped : model::Error::kNone;
    lock.unlock();
    std::move(job)(error);
  }
}

}  // namespace keelson::auth
