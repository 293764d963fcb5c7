#include "api/base/executor.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"

namespace keelson::base {

namespace {
thread_local const Executor* executor_of_job = nullptr;
}  // namespace

Executor::Executor(Threads& threads, const Clock& clock, Options options)
    : threads_(threads), clock_(clock), options_(std::move(options)) {
  KEELSON_CHECK(options_.max_threads > 0, "an executor needs a thread");
}

bool Executor::post(const Schedule& schedule, Job job) {
  Lock lock(mutex_);
  const bool full = !schedule.urgent && unfinished() >= options_.max_threads + options_.max_queued;
  if (stopped_ || full) {
    const JobStatus status = stopped_ ? JobStatus::kStopped : JobStatus::kQueueFull;
    lock.unlock();
    std::move(job)(status);
    return false;
  }
  Queued queued{std::move(job), std::nullopt, std::nullopt, schedule.urgent};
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
  if (unfinished() > workers_.size() && workers_.size() < options_.max_threads) add_worker();
  wake_idle_worker();
  return true;
}

void Executor::add_worker() {
  const auto its_step = [this, index = workers_.size()] { return step(index); };
  workers_.push_back(std::make_unique<Worker>(threads_, options_.name, its_step));
  workers_.back()->start();
}

// The one that became idle last, whose caches are warmest.
void Executor::wake_idle_worker() {
  if (idle_.empty()) return;
  workers_[idle_.back()]->wake();
  idle_.pop_back();
}

void Executor::stop() {
  KEELSON_CHECK(executor_of_job != this, "a job cannot wait for its own end");
  Lock lock(mutex_);
  stopped_ = true;
  std::deque<Queued> unstarted = std::exchange(queue_, {});
  for (auto& [due, queued] : std::exchange(delayed_, {})) unstarted.push_back(std::move(queued));
  std::vector<std::unique_ptr<Worker>> workers = std::exchange(workers_, {});
  lock.unlock();
  workers.clear();  // first, since the jobs of one thread must not overlap
  for (Queued& queued : unstarted) call(std::move(queued.job), JobStatus::kStopped);
}

// Runs one job.
Duration Executor::step(size_t worker) {
  const Duration held_back = options_.hold_back ? options_.hold_back() : Duration::zero();
  Lock lock(mutex_);
  if (stopped_) return Worker::kWhenWoken;
  std::erase(idle_, worker);
  queue_due_jobs();
  if (queue_.empty()) return go_idle(worker, Duration::zero());
  if (held_back > Duration::zero() && !queue_.front().urgent) return go_idle(worker, held_back);
  Queued next = take_next();
  ++running_;
  // This job may take long, so another worker has to watch the delays. Each job in the queue has
  // had its own wake-up.
  if (!delayed_.empty()) wake_idle_worker();
  lock.unlock();
  call(std::move(next.job), has_passed(next.deadline) ? JobStatus::kExpired : JobStatus::kRun);
  lock.lock();
  --running_;
  return Worker::kAtOnce;
}

Duration Executor::go_idle(size_t worker, Duration held_back) {
  idle_.push_back(worker);
  Duration idle = held_back > Duration::zero() ? held_back : Worker::kWhenWoken;
  if (!delayed_.empty()) idle = std::min(idle, delayed_.begin()->first - clock_.now());
  return idle;
}

void Executor::queue_due_jobs() {
  while (!delayed_.empty() && delayed_.begin()->first <= clock_.now()) {
    queue_.push_back(std::move(delayed_.extract(delayed_.begin()).mapped()));
    wake_idle_worker();
  }
}

Executor::Queued Executor::take_next() {
  // An expired job takes no time, and must not stay behind new ones for ever.
  const bool newest = has_passed(queue_.front().overdue) && !has_passed(queue_.front().deadline);
  Queued next = std::move(newest ? queue_.back() : queue_.front());
  newest ? queue_.pop_back() : queue_.pop_front();
  return next;
}

void Executor::call(Job job, JobStatus status) const {
  const Executor* const outer = std::exchange(executor_of_job, this);
  std::move(job)(status);
  job = nullptr;  // its destructor may post
  if (options_.after_job) options_.after_job();
  executor_of_job = outer;
}

}  // namespace keelson::base
