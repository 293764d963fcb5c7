// The `locks` thread. The store, the watch hub and the I/O threads pass their results to it, so the
// rest of this module needs no mutex and never delays them.
#pragma once

#include <functional>
#include <utility>

#include "api/base/executor.h"

namespace keelson::concurrency {

using Task = std::function<void()>;

inline constexpr base::Duration kRetryDelay = std::chrono::milliseconds(100);

// Drops `task` if the worker stops first: Services::stop() ends the calls that are left.
inline bool post(base::Executor& worker, Task task, base::Duration delay = {}) {
  return worker.post({.delay = delay}, [task = std::move(task)](base::JobStatus status) {
    if (status == base::JobStatus::kRun) task();
  });
}

}  // namespace keelson::concurrency
