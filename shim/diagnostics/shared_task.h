// Runs an expensive computation for many callers, one run at a time on a thread of its own.
#pragma once

#include <functional>
#include <list>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "api/base/done.h"
#include "api/base/mutex.h"
#include "api/base/worker.h"

namespace keelson::diagnostics {

// Thread-safe. Equal requests that wait at the same time share one run. A request never joins a run
// that has begun, so its result is no older than the request.
template <class Request, class Result>
class SharedTask {
 public:
  using Done = base::Done<absl::StatusOr<Result>>;
  using Compute = std::function<absl::StatusOr<Result>(const Request&)>;
  static constexpr size_t kMaxWaiting = 256;

  // The thread starts with the first request.
  SharedTask(base::Threads& threads, std::string thread_name, Compute compute)
      : compute_(std::move(compute)),
        worker_(threads, std::move(thread_name), [this] { return run_next_batch(); }) {}
  ~SharedTask() { stop(); }

  // `done` runs on the task's thread, or before the call returns if the request is rejected.
  void request(Request request, Done done) {
    base::Lock lock(mutex_);
    if (stopped_ || waiting_.size() >= kMaxWaiting) {
      const absl::Status error =
          stopped_ ? stopping() : absl::ResourceExhaustedError("too many reports are in progress");
      lock.unlock();
      return std::move(done)(error);
    }
    waiting_.emplace_back(std::move(request), std::move(done));
    if (!worker_.running()) worker_.start();
    worker_.wake();
  }

  // Waits for the current run, and fails all other requests. Idempotent.
  void stop() {
    base::Lock lock(mutex_);
    stopped_ = true;
    Queue abandoned = std::exchange(waiting_, {});
    lock.unlock();
    for (auto& each : abandoned) std::move(each.second)(stopping());
    worker_.stop();
  }

 private:
  using Queue = std::list<std::pair<Request, Done>>;

  static absl::Status stopping() { return absl::UnavailableError("the server is stopping"); }

  // The oldest request and those equal to it.
  Queue next_batch() {
    const base::Lock lock(mutex_);
    Queue batch;
    for (auto at = waiting_.begin(); at != waiting_.end();) {
      const auto each = at++;
      if (batch.empty() || each->first == batch.front().first)
        batch.splice(batch.end(), waiting_, each);
    }
    return batch;
  }

  base::Duration run_next_batch() {
    Queue batch = next_batch();
    if (batch.empty()) return base::Worker::kWhenWoken;
    const absl::StatusOr<Result> result = compute_(batch.front().first);
    for (; !batch.empty(); batch.pop_front()) std::move(batch.front().second)(result);
    return base::Worker::kAtOnce;
  }

  const Compute compute_;
  base::Mutex mutex_;
  Queue waiting_ ABSL_GUARDED_BY(mutex_);
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  base::Worker worker_;
};

}  // namespace keelson::diagnostics
