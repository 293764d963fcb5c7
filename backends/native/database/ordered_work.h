// Computes numbered results on several threads and hands them to the calling thread in order.
#pragma once

#include <algorithm>
#include <condition_variable>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "api/base/mutex.h"
#include "api/base/threads.h"

namespace keelson::native {

// At most four results per thread wait to be consumed. Used once, by one thread.
template <class Result>
class OrderedWork {
 public:
  // Called concurrently. `scratch` belongs to the thread.
  using Produce = absl::FunctionRef<Result(size_t number, std::string& scratch)>;
  // False ends the work.
  using Consume = absl::FunctionRef<bool(Result& result)>;

  // With one thread, the caller does all the work.
  OrderedWork(size_t count, size_t threads)
      : count_(count), threads_(std::min(threads, count)), results_(4 * threads_) {}

  void run(base::Threads& threads, const std::string& name, Produce produce, Consume consume) {
    std::vector<std::unique_ptr<base::Thread>> workers;
    for (size_t i = 0; threads_ > 1 && i < threads_; ++i)
      workers.push_back(threads.start(name, [&] { work(produce); }));
    std::string scratch;
    for (size_t number = 0; number < count_; ++number) {
      Result result = workers.empty() ? produce(number, scratch) : take(number);
      if (!consume(result)) break;
    }
    const base::Lock lock(mutex_);
    next_ = count_;
    consumed_wake_.notify_all();
  }

 private:
  void work(Produce produce) {
    std::string scratch;
    base::Lock lock(mutex_);
    while (next_ < count_) {
      if (next_ >= consumed_ + results_.size()) {
        lock.wait(consumed_wake_);
        continue;
      }
      const size_t number = next_++;
      lock.unlock();
      Result result = produce(number, scratch);
      lock.lock();
      results_[number % results_.size()] = std::move(result);
      produced_wake_.notify_one();
    }
  }

  Result take(size_t number) {
    base::Lock lock(mutex_);
    std::optional<Result>& slot = results_[number % results_.size()];
    while (!slot) lock.wait(produced_wake_);
    ++consumed_;
    consumed_wake_.notify_one();
    return *std::exchange(slot, std::nullopt);
  }

  const size_t count_, threads_;
  base::Mutex mutex_;
  std::condition_variable produced_wake_, consumed_wake_;
  std::vector<std::optional<Result>> results_ ABSL_GUARDED_BY(mutex_);
  size_t next_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t consumed_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace keelson::native
