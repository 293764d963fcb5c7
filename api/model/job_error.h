// The client's error for a request whose job an executor did not run.
#pragma once

#include "api/base/executor.h"
#include "api/model/errors.h"

namespace keelson::model {

// kNone for kRun.
constexpr Error error_of(base::JobStatus status) {
  switch (status) {
    case base::JobStatus::kRun:
      return Error::kNone;
    case base::JobStatus::kQueueFull:
      return Error::kRequestTooManyRequests;
    case base::JobStatus::kExpired:
      return Error::kTimeout;
    case base::JobStatus::kStopped:
      break;
  }
  return Error::kStopped;
}

}  // namespace keelson::model
