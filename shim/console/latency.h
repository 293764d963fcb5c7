// The last hour of this process's latency histograms, so that charts need no Prometheus and are
// complete when a page opens.
#pragma once

#include <chrono>
#include <map>
#include <string>

#include "api/base/clock.h"
#include "api/base/metrics.h"
#include "shim/console/messages.h"
#include "shim/diagnostics/latency.h"

namespace keelson::console {

// Thread-safe. Both methods wait while /metrics is rendered, so they do not belong on an I/O
// thread.
class LatencyHistory {
 public:
  static constexpr base::Duration kInterval = std::chrono::seconds(5);
  static constexpr base::Duration kRetention = std::chrono::hours(1);

  // Both outlive this object.
  LatencyHistory(const base::Registry& metrics, const base::Clock& clock);

  // To be called every kInterval.
  void sample();
  // Percentiles in seconds and rates per second over the last `window`, as a whole and in steps.
  // REQUIRES: sample() has been called.
  Json report(base::Duration window) const;

 private:
  std::map<std::string, diagnostics::LatencyWindow> windows_;  // by their names in the report
};

}  // namespace keelson::console
