// The limits of the queues in which reads wait for a thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <utility>

#include "api/base/executor.h"
#include "api/model/job_error.h"

namespace keelson::store {

inline constexpr size_t kMaxQueuedReads = 20'000;
// The threads of "store-read", and of "disk-list". Each holds a whole response in memory.
inline constexpr size_t kRangeReaders = 2;
// kube-apiserver's own timeout. When it starts, it lists every resource at once.
inline constexpr base::Duration kMaxReadQueueTime = std::chrono::minutes(1);

// Calls `job` with a model::Error. Unless that is kNone, it must only fail its request.
void post_read(base::Executor& readers, auto job, base::Duration timeout = kMaxReadQueueTime) {
  readers.post({.timeout = timeout}, [job = std::move(job)](base::JobStatus status) mutable {
    std::move(job)(model::error_of(status));
  });
}

}  // namespace keelson::store
