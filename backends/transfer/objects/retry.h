// Retries of one request, with exponential backoff and jitter.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "api/base/clock.h"
#include "api/base/random.h"
#include "backends/transfer/objects/http.h"

namespace keelson::objects {

// Allows five attempts, with 1.5 to 3 s of pauses in all. After the second, none starts once 30 s
// have passed. Not thread-safe.
class Retry {
 public:
  Retry(HttpTransport& transport, const base::Clock& clock, uint64_t seed);

  // Whether to try again after an attempt that ended with `status`, which only Unavailable allows.
  // Pauses before it returns true.
  bool again(const absl::Status& status);
  // Starts counting anew, after an attempt that made progress.
  void reset();

 private:
  HttpTransport& transport_;
  const base::Clock& clock_;
  base::SeededRandom random_;
  base::MonotonicTime started_;
  int attempts_ = 0;
};

}  // namespace keelson::objects
