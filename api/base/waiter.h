// Blocks a thread until a callback is called, a timeout passes or its owner stops. Only for threads
// that may block: never an I/O, log or apply thread.
#pragma once

#include <condition_variable>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/base/mutex.h"

namespace keelson::base {

// Thread-safe; several threads may wait at once. A callback may outlive the waiter.
class Waiter {
 public:
  // Ends all waits, and makes later ones return at once.
  void stop() {
    const Lock lock(state_->mutex);
    state_->stopped = true;
    state_->changed.notify_all();
  }
  bool stopped() const {
    const Lock lock(state_->mutex);
    return state_->stopped;
  }
  // False if stop() was called.
  bool sleep(Duration time) const {
    Lock lock(state_->mutex);
    return !lock.wait_for(state_->changed, time, [this] { return state_->is_stopped(); });
  }
  // Calls `request` with a Done<T>, and returns the value that this receives. Nothing if `timeout`
  // passes or stop() is called first.
  template <class T, class Request>
  std::optional<T> get(Duration timeout, const Request& request) const {
    const auto result = std::make_shared<std::optional<T>>();  // guarded by the state's mutex
    request(Done<T>([state = state_, result](T value) {
      const Lock lock(state->mutex);
      result->emplace(std::move(value));
      state->changed.notify_all();
    }));
    Lock lock(state_->mutex);
    lock.wait_for(state_->changed, timeout,
                  [&] { return result->has_value() || state_->is_stopped(); });
    return std::exchange(*result, std::nullopt);
  }

 private:
  struct State {
    // Conditions run while wait_for() holds the mutex, which clang cannot see.
    bool is_stopped() const ABSL_NO_THREAD_SAFETY_ANALYSIS { return stopped; }
    Mutex mutex;
    std::condition_variable changed;
    bool stopped ABSL_GUARDED_BY(mutex) = false;
  };
  const std::shared_ptr<State> state_ = std::make_shared<State>();
};

// Returns a callback for each of `count` concurrent requests. The last one to be called passes all
// results to `done`, in the order of the callbacks.
template <class T>
std::vector<Done<T>> gather(size_t count, Done<std::vector<T>> done) {
  struct Gathered {
    Mutex mutex;
    std::vector<T> results ABSL_GUARDED_BY(mutex);
    size_t missing ABSL_GUARDED_BY(mutex) = 0;
    Done<std::vector<T>> done;
  };
  std::vector<Done<T>> out;
  if (count == 0) {
    std::move(done)({});
    return out;
  }
  const auto all = std::make_shared<Gathered>();
  {
    const Lock lock(all->mutex);
    all->results.resize(count);
    all->missing = count;
  }
  all->done = std::move(done);
  out.reserve(count);
  for (size_t i = 0; i < count; ++i) {
    out.push_back([all, i](T result) {
      Lock lock(all->mutex);
      all->results[i] = std::move(result);
      if (--all->missing > 0) return;
      std::vector<T> results = std::move(all->results);
      lock.unlock();
      std::move(all->done)(std::move(results));
    });
  }
  return out;
}

}  // namespace keelson::base
