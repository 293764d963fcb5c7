// Learns how long one class of requests takes while nothing loads the store. Pure; not thread-safe.
#pragma once

#include <algorithm>

#include "api/base/clock.h"
#include "api/base/seconds.h"

namespace keelson::scheduler {

class IdleLatency {
 public:
  double mean_seconds() const { return mean_; }  // 0 until it is known
  bool is_slow(base::Duration latency) const {
    return mean_ > 0 && base::seconds(latency) > tolerated();
  }

  // Takes one request of an idle store. The tolerance settles where one in a hundred is slow, so
  // that a disk with uneven syncs is not mistaken for load.
  void learn_spread(base::Duration latency) {
    factor_ = std::clamp(factor_ * (is_slow(latency) ? 1.05 : 0.9995), kMinFactor, 20.0);
  }
  // Moves the mean by that share of the way.
  void learn_mean(base::Duration latency, double weight) {
    if (mean_ == 0) mean_ = base::seconds(latency);
    // One stall, such as an election, must not become the norm.
    mean_ += (std::min(base::seconds(latency), 2 * tolerated()) - mean_) * weight;
  }

 private:
  // With any concurrency, a request may wait for the running sync before its own.
  static constexpr double kMinFactor = 2;

  double tolerated() const { return mean_ * factor_ + 0.0005; }

  double mean_ = 0, factor_ = kMinFactor;
};

}  // namespace keelson::scheduler
