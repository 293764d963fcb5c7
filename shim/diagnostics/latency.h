// Recent latencies, from histograms that count from the start of the process. These are the
// histograms of /metrics, so the doctor, the console and the dashboards show the same figures.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "api/base/clock.h"
#include "api/base/metrics.h"
#include "api/base/mutex.h"

namespace keelson::diagnostics {

// In seconds.
struct Quantile {
  // Interpolated within its bucket, as Prometheus does. In the last one, that bucket's lower bound.
  double estimate = 0;
  double at_most = 0;  // the bucket's upper bound, which is infinite for the last one
};

// The observations of a period.
struct Latencies {
  base::Duration window{0};
  int64_t end_ms = 0;          // since the Unix epoch
  base::Buckets at_most = {};  // in seconds

  int64_t count() const;
  // The observations in the buckets above the last bound that is at most `seconds`.
  int64_t slower_than(double seconds) const;
  // Nothing if there are no observations. REQUIRES: 0 < share <= 1.
  std::optional<Quantile> quantile(double share) const;
};

// Thread-safe. All but sample() REQUIRE: sample() has been called.
class LatencyWindow {
 public:
  struct Chart {
    int64_t start_ms = 0;  // since the Unix epoch
    Latencies total;       // until now
    std::vector<Latencies> steps;
  };

  // The references outlive this object.
  LatencyWindow(const base::Registry& metrics, const base::Clock& clock, base::Vital vital,
                base::Duration length)
      : metrics_(metrics), clock_(clock), vital_(vital), length_(length) {}

  // Call it regularly. The window exceeds its length by at most the time between two calls.
  void sample();
  Latencies recent() const;
  // The last `period` of the window, in steps of equally many samples.
  Chart chart(base::Duration period, size_t max_steps) const;

 private:
  struct Reading {
    base::MonotonicTime time;
    int64_t wall_ms = 0;
    base::Buckets at_most;
  };
  // Under the mutex, so that no count is below that of an earlier reading.
  Reading read() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  static Latencies between(const Reading& earlier, const Reading& later);

  const base::Registry& metrics_;
  const base::Clock& clock_;
  const base::Vital vital_;
  const base::Duration length_;
  mutable base::Mutex mutex_;
  std::deque<Reading> readings_ ABSL_GUARDED_BY(mutex_);  // oldest first
};

}  // namespace keelson::diagnostics
