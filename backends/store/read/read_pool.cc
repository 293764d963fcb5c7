#include "backends/store/read/read_pool.h"

#include <utility>

namespace keelson::store {
namespace {
constexpr size_t kMaxWaitingJobs = 20'000;
}  // namespace

ReadPool::ReadPool(base::Threads& threads, const base::Clock& clock, std::string name,
                   size_t max_threads, std::function<void()> after_job)
    : threads_(threads),
      clock_(clock),
      name_(std::move(name)),
      max_threads_(max_threads),
      after_job_(std::move(after_job)) {}

void ReadPool::start() {
  const base::Lock lock(mutex_);
  running_ = true;
}

void ReadPool::post(base::Duration timeout, Job job) {
  base::Lock lock(mutex_);
  if (!running_ || jobs_.size() >= kMaxWaitingJobs) {
    const model::Error error =
        running_ ? model::Error::kRequestTooManyRequests : model::Error::kNone;
    lock.unlock();
    return std::move(job)(error);
  }
  jobs_.push_back({clock_.now() + timeout, std::move(job)});
  if (jobs_.size() > idle_ && started_.size() < max_threads_)
    started_.push_back(threads_.start(name_, [this] { run(); }));
  wake_.notify_one();
}

void ReadPool::stop() {
  std::vector<std::unique_ptr<base::Thread>> joined;  // after the lock is released
  const base::Lock lock(mutex_);
  running_ = false;
  joined.swap(started_);
  wake_.notify_all();
}

void ReadPool::run() {
  base::Lock lock(mutex_);
  while (true) {
    ++idle_;
    while (jobs_.empty() && running_) lock.wait(wake_);
    --idle_;
    if (jobs_.empty()) return;
    Waiting next = std::move(jobs_.front());
    jobs_.pop_front();
    const model::Error error = !running_                      ? model::Error::kStopped
                               : clock_.now() > next.deadline ? model::Error::kTimeout
                                                              : model::Error::kNone;
    lock.unlock();
    std::move(next.job)(error);
    next.job = nullptr;
    after_job_();
    lock.lock();
  }
}

}  // namespace keelson::store
