// Waiting for answers, on a thread that may do so: one that looks after the cluster from time to
// time, or the main thread at start.
#pragma once

#include <condition_variable>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/base/mutex.h"

namespace keelson::cluster {

// One thread waits; stop() is for any. Answers may come when it is gone.
class Waiter {
 public:
  // Nothing is waited for any more.
  void stop() {
    base::Lock lock(core_->mutex);
    core_->stopped = true;
    core_->changed.notify_all();
  }
  bool stopped() const {
    base::Lock lock(core_->mutex);
    return core_->stopped;
  }
  // Lets `time` pass. False: stop() was called.
  bool rest(base::Duration time) {
    base::Lock lock(core_->mutex);
    lock.wait_for(core_->changed, time, [this]() { return core_->is_stopped(); });
    return !core_->is_stopped();
  }
  // `ask` is called with a base::Done<T>. None: its answer did not come within `limit`, or stop()
  // was called.
  template <class T, class Ask>
  std::optional<T> get(base::Duration limit, const Ask& ask) {
    const auto answer = std::make_shared<std::optional<T>>();  // touched under the core's mutex
    ask(base::Done<T>([core = core_, answer](T value) {
      base::Lock lock(core->mutex);
      answer->emplace(std::move(value));
      core->changed.notify_all();
    }));
    base::Lock lock(core_->mutex);
    lock.wait_for(core_->changed, limit,
                  [&] { return answer->has_value() || core_->is_stopped(); });
    return std::exchange(*answer, std::nullopt);
  }

 private:
  struct Core {
    // Conditions run while wait_for() holds the mutex, which clang cannot see.
    bool is_stopped() const ABSL_NO_THREAD_SAFETY_ANALYSIS { return stopped; }
    mutable base::Mutex mutex;
    std::condition_variable changed;
    bool stopped ABSL_GUARDED_BY(mutex) = false;
  };
  const std::shared_ptr<Core> core_ = std::make_shared<Core>();
};

// For questions that are asked at once: the answers come together, in the order of the questions,
// when the last one is there.
template <class T>
std::vector<base::Done<T>> gather(size_t count, base::Done<std::vector<T>> done) {
  struct Gathered {
    base::Mutex mutex;
    std::vector<T> answers ABSL_GUARDED_BY(mutex);
    size_t missing ABSL_GUARDED_BY(mutex) = 0;
    base::Done<std::vector<T>> done;  // called once, by whoever brings the last answer
  };
  std::vector<base::Done<T>> out;
  if (count == 0) {
    std::move(done)({});
    return out;
  }
  const auto all = std::make_shared<Gathered>();
  {
    base::Lock lock(all->mutex);
    all->answers.resize(count);
    all->missing = count;
  }
  all->done = std::move(done);
  for (size_t i = 0; i < count; ++i) {
    out.push_back([all, i](T answer) {
      std::vector<T> answers;
      {
        base::Lock lock(all->mutex);
        all->answers[i] = std::move(answer);
        if (--all->missing > 0) return;
        answers = std::move(all->answers);
      }
      std::move(all->done)(std::move(answers));
    });
  }
  return out;
}

}  // namespace keelson::cluster
