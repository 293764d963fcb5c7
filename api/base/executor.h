// Runs jobs on a bounded number of threads, for work that must not delay an I/O, log or apply
// thread.
//
// Every job is called exactly once, and its argument says whether it may do its work. So a job that
// serves a request can always respond, and stop() has one rule: running jobs finish, and all others
// are called with kStopped.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "api/base/clock.h"
#include "api/base/mutex.h"
#include "api/base/threads.h"
#include "api/base/worker.h"

namespace keelson::base {

// With any value but kRun, a job must only report the failure, and must not block.
enum class JobStatus : uint8_t {
  kRun,
  kQueueFull,  // called inside post()
  kExpired,    // no thread was free within the job's timeout
  kStopped,    // called inside post() if stop() came first
};

// Thread-safe. Threads start when they are needed, and stay until stop(). Jobs start in the order
// of posting unless an option says otherwise. With one thread they need no lock among each other.
class Executor {
 public:
  using Job = absl::AnyInvocable<void(JobStatus) &&>;
  static constexpr size_t kUnlimited = size_t{1} << 40;

  struct Options {
    std::string name;  // of the threads; at most 15 bytes
    size_t max_threads = 1;
    size_t max_queued = kUnlimited;             // jobs that wait for a thread
    std::function<void()> after_job = nullptr;  // on the job's thread, once the job is destroyed
    // Once the oldest job has waited longer, the newest starts first: under overload, only its
    // caller is likely to wait for the result.
    std::optional<Duration> newest_first_after = std::nullopt;
    // Asked before a job starts, without a lock. If the result is positive, only urgent jobs start
    // until it is asked again after that time.
    std::function<Duration()> hold_back = nullptr;
  };
  struct Schedule {
    Duration delay{0};                               // before the job joins the queue
    std::optional<Duration> timeout = std::nullopt;  // for its start, from post()
    bool urgent = false;  // starts before the queued jobs, and even if the queue is full
  };

  // `threads` and `clock` must be valid until stop() has returned.
  Executor(Threads& threads, const Clock& clock, Options options);
  ~Executor() { stop(); }

  // False if the job was rejected, with kQueueFull or kStopped. Holds no lock while it calls a job.
  bool post(const Schedule& schedule, Job job);
  bool post(Job job) { return post(Schedule(), std::move(job)); }

  // Returns when every job has been called and the threads have ended. The owner must first cancel
  // jobs that run for long. REQUIRES: not called by a job, nor by two threads at once.
  void stop();

 private:
  struct Queued {
    Job job;
    std::optional<MonotonicTime> deadline;
    std::optional<MonotonicTime> overdue;  // by Options::newest_first_after
    bool urgent = false;
  };

  Duration step(size_t worker);
  Duration go_idle(size_t worker, Duration held_back) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void queue_due_jobs() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void add_worker() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void wake_idle_worker() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Queued take_next() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void call(Job job, JobStatus status) const;
  bool has_passed(std::optional<MonotonicTime> time) const { return time && clock_.now() > *time; }
  size_t unfinished() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return running_ + queue_.size() + delayed_.size();
  }

  Threads& threads_;
  const Clock& clock_;
  const Options options_;
  Mutex mutex_;
  std::deque<Queued> queue_ ABSL_GUARDED_BY(mutex_);
  std::multimap<MonotonicTime, Queued> delayed_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::unique_ptr<Worker>> workers_ ABSL_GUARDED_BY(mutex_);
  std::vector<size_t> idle_ ABSL_GUARDED_BY(mutex_);  // workers that found no job to start
  size_t running_ ABSL_GUARDED_BY(mutex_) = 0;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace keelson::base
