#include "shim/diagnostics/latency.h"

#include <chrono>
#include <cmath>
#include <iterator>

#include "api/base/check.h"

namespace keelson::diagnostics {

int64_t Latencies::count() const {
  return at_most.empty() ? 0 : static_cast<int64_t>(at_most.rbegin()->second);
}

int64_t Latencies::slower_than(double seconds) const {
  const auto above = at_most.upper_bound(seconds);
  if (above == at_most.begin()) return count();
  return count() - static_cast<int64_t>(std::prev(above)->second);
}

std::optional<Quantile> Latencies::quantile(double share) const {
  if (count() == 0) return std::nullopt;
  const double rank = share * static_cast<double>(count());
  double lower = 0, below = 0;
  for (const auto& [bound, cumulative] : at_most) {
    if (std::isinf(bound)) break;
    const auto covered = static_cast<double>(cumulative);
    if (covered >= rank)
      return Quantile{lower + (bound - lower) * (rank - below) / (covered - below), bound};
    lower = bound;
    below = covered;
  }
  return Quantile{lower, INFINITY};
}

LatencyWindow::Reading LatencyWindow::read() const {
  return {clock_.now(), clock_.wall().since_epoch / std::chrono::milliseconds(1),
          metrics_.buckets(vital_)};
}

Latencies LatencyWindow::between(const Reading& earlier, const Reading& later) {
  Latencies out{later.time - earlier.time, later.wall_ms, later.at_most};
  for (const auto& [bound, count] : earlier.at_most) out.at_most[bound] -= count;
  return out;
}

void LatencyWindow::sample() {
  const base::Lock lock(mutex_);
  readings_.push_back(read());
  const base::MonotonicTime now = readings_.back().time;
  while (readings_.size() > 1 && now - readings_[1].time >= length_) readings_.pop_front();
}

Latencies LatencyWindow::recent() const {
  const base::Lock lock(mutex_);
  KEELSON_CHECK(!readings_.empty(), "the first sample precedes the first report");
  return between(readings_.front(), read());
}

LatencyWindow::Chart LatencyWindow::chart(base::Duration period, size_t max_steps) const {
  const base::Lock lock(mutex_);
  KEELSON_CHECK(!readings_.empty(), "the first sample precedes the first report");
  const Reading now = read();
  size_t first = readings_.size() - 1;
  while (first > 0 && now.time - readings_[first - 1].time <= period) --first;
  const size_t step = (readings_.size() - first - 1) / (max_steps + 1) + 1;
  Chart out{readings_[first].wall_ms, between(readings_[first], now), {}};
  for (size_t i = first + step; i < readings_.size(); i += step)
    out.steps.push_back(between(readings_[i - step], readings_[i]));
  return out;
}

}  // namespace keelson::diagnostics
