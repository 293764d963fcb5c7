#include "shim/console/latency.h"

#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "api/base/seconds.h"

namespace keelson::console {
namespace {

constexpr size_t kMaxChartPoints = 120;

constexpr std::pair<const char*, base::Vital::Kind> kLatencySeries[] = {
    {"writes", base::Vital::kWriteLatency},  {"reads", base::Vital::kReadLatency},
    {"fsync", base::Vital::kLogSyncLatency}, {"commit", base::Vital::kCheckpointLatency},
    {"apply", base::Vital::kApplyLatency},
};

Json describe_latencies(const diagnostics::Latencies& latencies) {
  const auto count = static_cast<double>(latencies.count());
  const double seconds = base::seconds(latencies.window);
  Json out{
      {"time_ms", latencies.end_ms}, {"count", count}, {"rate", seconds > 0 ? count / seconds : 0}};
  for (const auto& [name, share] : {std::pair("p50", .5), {"p90", .9}, {"p99", .99}}) {
    const std::optional<diagnostics::Quantile> quantile = latencies.quantile(share);
    out[name] = quantile ? Json(quantile->estimate) : Json();
  }
  return out;
}

}  // namespace

LatencyHistory::LatencyHistory(const base::Registry& metrics, const base::Clock& clock) {
  for (const auto& [name, kind] : kLatencySeries)
    windows_.try_emplace(name, metrics, clock, base::Vital{kind}, kRetention);
}

void LatencyHistory::sample() {
  for (auto& [name, series] : windows_) series.sample();
}

Json LatencyHistory::report(base::Duration window) const {
  Json out;
  for (const auto& [name, series] : windows_) {
    const diagnostics::LatencyWindow::Chart chart = series.chart(window, kMaxChartPoints);
    Json points = Json::array();
    for (const diagnostics::Latencies& step : chart.steps)
      points.push_back(describe_latencies(step));
    // All series are sampled together, so any of them tells the period.
    out["from_ms"] = chart.start_ms;
    out["to_ms"] = chart.total.end_ms;
    out[name] = {{"total", describe_latencies(chart.total)}, {"points", std::move(points)}};
  }
  return out;
}

}  // namespace keelson::console
