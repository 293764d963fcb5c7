// Percentiles and rates from the histograms of a real registry.
#include "shim/console/latency.h"

#include <gtest/gtest.h>

#include <cmath>
#include <nlohmann/json.hpp>

#include "tests/support/manual_clock.h"

namespace keelson::console {
namespace {

using std::chrono::minutes;

TEST(Quantile, InterpolatesWithinTheBucket) {
  const diagnostics::Latencies latencies{.at_most = {{1, 50}, {2, 50}, {4, 90}, {INFINITY, 100}}};
  EXPECT_EQ(latencies.quantile(.25)->estimate, .5);
  EXPECT_EQ(latencies.quantile(.7)->estimate, 3);
  EXPECT_EQ(latencies.quantile(.7)->at_most, 4);
  EXPECT_EQ(latencies.quantile(.99)->estimate, 4);  // beyond the last bound
  EXPECT_EQ(latencies.quantile(.99)->at_most, INFINITY);
  const diagnostics::Latencies idle{.at_most = {{1, 0}, {INFINITY, 0}}};
  EXPECT_FALSE(idle.quantile(.5));
  EXPECT_FALSE(diagnostics::Latencies().quantile(.5));
}

class LatencyTest : public testing::Test {
 protected:
  base::Histogram& requests(const char* type, base::Vital::Kind kind = base::Vital::kWriteLatency) {
    return metrics.histogram("any_name", "", {.001, .002, .004}, {{"type", type}}, {kind});
  }
  void tick() {
    clock.advance(LatencyHistory::kInterval);
    history.sample();
  }

  base::Registry metrics;
  tests::ManualClock clock;
  LatencyHistory history{metrics, clock};
};

TEST_F(LatencyTest, SumsTheSeriesOfEachKindPerInterval) {
  history.sample();
  requests("Put").observe(.003, 10);
  requests("Txn").observe(.003, 40);
  requests("Range", base::Vital::kReadLatency).observe(.0001, 5);
  tick();
  tick();
  const Json report = history.report(minutes(5));
  const Json& writes = report["writes"]["points"];
  ASSERT_EQ(writes.size(), 2u);
  EXPECT_EQ(writes[0]["rate"], 10);
  EXPECT_DOUBLE_EQ(writes[0]["p50"], .003);
  EXPECT_TRUE(writes[1]["p50"].is_null());
  EXPECT_EQ(report["reads"]["total"]["count"], 5);
  EXPECT_EQ(report["fsync"]["total"]["count"], 0);
}

TEST_F(LatencyTest, KeepsAnHourAndBoundsTheChart) {
  for (int i = 0; i < 1000; ++i) {
    requests("Put").observe(.001);
    tick();
  }
  EXPECT_EQ(history.report(minutes(5))["writes"]["total"]["count"], 60);
  const Json all = history.report(minutes(1000))["writes"];
  EXPECT_EQ(all["total"]["count"], 720);
  EXPECT_EQ(all["points"].size(), 120u);
}

}  // namespace
}  // namespace keelson::console
