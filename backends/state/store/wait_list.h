// Requests that wait for an event of the apply thread.
#pragma once

#include <algorithm>
#include <atomic>
#include <utility>
#include <vector>

#include "api/base/mutex.h"

namespace keelson::store {

// Thread-safe. The list calls nothing back: whoever takes a request out completes it, without a
// lock.
template <class Request>
class WaitList {
 public:
  // The event may have come just before. So the caller must check for it again afterwards, and
  // then take the request out itself.
  void add(Request request) {
    const base::Lock lock(mutex_);
    waiting_.push_back(std::move(request));
    any_ = true;
  }

  // Keeps the order. Costs one atomic load if the list is empty.
  std::vector<Request> take_if(const auto& predicate) {
    std::vector<Request> taken;
    if (!any_) return taken;
    const base::Lock lock(mutex_);
    if (std::ranges::none_of(waiting_, predicate)) return taken;
    for (Request& each : std::exchange(waiting_, {})) {
      (predicate(std::as_const(each)) ? taken : waiting_).push_back(std::move(each));
    }
    any_ = !waiting_.empty();
    return taken;
  }
  std::vector<Request> take_all() {
    return take_if([](const Request&) { return true; });
  }

 private:
  base::Mutex mutex_;
  std::vector<Request> waiting_ ABSL_GUARDED_BY(mutex_);
  std::atomic<bool> any_{false};
};

}  // namespace keelson::store
