// Who waits until the rows of a compaction are removed: physical compactions, defragmentations.
#pragma once

#include <atomic>
#include <optional>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "api/base/clock.h"
#include "api/base/ids.h"
#include "api/base/mutex.h"
#include "api/model/errors.h"

namespace keelson::store {

struct WaitingRemoval {
  Revision revision = 0;                     // of the compaction
  std::optional<base::MonotonicTime> until;  // no longer than that, if set
  absl::AnyInvocable<void(model::Error) &&> done;
};

// Thread-safe.
class RemovalWaiters {
 public:
  // The apply thread must have a turn after this.
  void add(WaitingRemoval waiting) {
    base::Lock lock(mutex_);
    waiting_.push_back(std::move(waiting));
    any_ = true;
  }
  // Answers those for which `which` is true. One atomic load when nobody waits.
  template <class Predicate>
  void end_if(Predicate&& which, model::Error error) {
    if (!any_) return;
    for (WaitingRemoval& each : take_if(which)) std::move(each.done)(error);
  }
  void end_all(model::Error error) {
    end_if([](const WaitingRemoval&) { return true; }, error);
  }

 private:
  template <class Predicate>
  std::vector<WaitingRemoval> take_if(Predicate&& which) {
    base::Lock lock(mutex_);
    std::vector<WaitingRemoval> out, rest;
    for (WaitingRemoval& each : waiting_) {
      (which(std::as_const(each)) ? out : rest).push_back(std::move(each));
    }
    waiting_ = std::move(rest);
    any_ = !waiting_.empty();
    return out;
  }

  base::Mutex mutex_;
  std::vector<WaitingRemoval> waiting_ ABSL_GUARDED_BY(mutex_);
  std::atomic<bool> any_{false};
};

}  // namespace keelson::store
