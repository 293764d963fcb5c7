#include "api/base/executor.h"

#include <utility>

#include "api/base/check.h"

namespace keelson::base {

namespace {
thread_local const Executor* executor_of_thread = nullptr;
}  // namespace

Executor::Executor(Threads& threads, const Clock& clock, Options options)
    : threads_(threads), clock_(clock), options_(std::move(options)) {
  KEELSON_CHECK(options_.max_threads > 0, "an executor needs a thread");
}

bool Executor::post(const Schedule& schedule, Job job) {
  Lock lock(mutex_);
  const bool full = !schedule.urgent && unfinished() >= options_.max_threads + options_.max_queued;
  if (stopped_ || full || options_.run_inline) {
    const JobStatus status = stopped_ ? JobStatus::kStopped
                             : full   ? JobStatus::kQueueFull
                                      : JobStatus::kRun;
    lock.unlock();
    std::move(job)(status);
    return status == JobStatus::kRun;
  }
  Queued queued{std::move(job), std::nullopt, std::nullopt};
  if (options_.newest_first_after && !schedule.urgent)
    queued.overdue = clock_.now() + schedule.delay + *options_.newest_first_after;
  if (schedule.timeout) queued.deadline = clock_.now() + *schedule.timeout;
  if (schedule.delay > Duration::zero()) {
    delayed_.emplace(clock_.now() + schedule.delay, std::move(queued));
  } else if (schedule.urgent) {
    queue_.push_front(std::move(queued));
  } else {
    queue_.push_back(std::move(queued));
  }
  if (unfinished() > workers_.size() && workers_.size() < options_.max_threads)
    workers_.push_back(threads_.start(options_.name, [this] { run(); }));
  wake_.notify_one();
  return true;
}

void Executor::stop() {
  KEELSON_CHECK(executor_of_thread != this, "a job cannot wait for its own end");
  std::vector<std::unique_ptr<Thread>> workers;  // joined after the lock is released
  const Lock lock(mutex_);
  stopped_ = true;
  workers.swap(workers_);
  wake_.notify_all();
}

bool Executor::wait_for_job(Lock& lock) {
  for (;;) {
    const size_t queued = queue_.size();
    while (!delayed_.empty() && (stopped_ || delayed_.begin()->first <= clock_.now()))
      queue_.push_back(std::move(delayed_.extract(delayed_.begin()).mapped()));
    // The other idle threads may be waiting without a time limit.
    if (queue_.size() > queued || (!queue_.empty() && !delayed_.empty())) wake_.notify_all();
    if (!queue_.empty() || stopped_) return !queue_.empty();
    if (delayed_.empty()) {
      lock.wait(wake_);
    } else {
      lock.wait_for(wake_, delayed_.begin()->first - clock_.now());
    }
  }
}

Executor::Queued Executor::take_next() {
  // An expired job takes no time, and must not stay behind new ones for ever.
  const bool newest = has_passed(queue_.front().overdue) && !has_passed(queue_.front().deadline);
  Queued next = std::move(newest ? queue_.back() : queue_.front());
  newest ? queue_.pop_back() : queue_.pop_front();
  return next;
}

void Executor::run() {
  executor_of_thread = this;
  Lock lock(mutex_);
  while (wait_for_job(lock)) {
    Queued next = take_next();
    JobStatus status = stopped_ ? JobStatus::kStopped : JobStatus::kRun;
    ++running_;
    lock.unlock();
    if (status == JobStatus::kRun && has_passed(next.deadline)) status = JobStatus::kExpired;
    std::move(next.job)(status);
    next.job = nullptr;  // its destructor may post
    if (options_.after_job) options_.after_job();
    lock.lock();
    --running_;
  }
}

}  // namespace keelson::base
