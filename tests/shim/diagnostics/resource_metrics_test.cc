// The metrics per resource on a real engine, including writes that race with a count.
#include "shim/diagnostics/resource_metrics.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <random>

#include "shim/diagnostics/space_scan.h"
#include "tests/backends/state/engine/engine_support.h"
#include "tests/support/seed.h"
#include "tests/support/status.h"

namespace keelson::diagnostics {
namespace {

// An engine that passes its events to the metrics, as the store does.
class ResourceMetricsTest : public testing::Test, public backends::StateReader {
 protected:
  absl::Status read_state(Visitor visit) override {
    around_pin();
    const auto source = store.engine.checkpoint();
    around_pin();
    return visit(*source, absl::OkStatus);
  }

  template <class Request>
  void write(Request request) {
    store.engine.apply(engine::command(std::move(request)), Index(++store.index), Term(2), {});
    const auto events = store.engine.unpublished_events();
    metrics.on_events(events, store.engine.publish());
  }
  void put(const std::string& key, size_t size) {
    const std::string bytes(size, 'v');
    model::PutRequest request;
    request.key = key;
    request.value = bytes;
    write(request);
  }
  void erase(const std::string& key, const std::string& end = "") {
    model::DeleteRangeRequest request;
    request.key = key;
    request.range_end = end;
    write(request);
  }
  void reset() { metrics.on_reset(store.engine.revision(), -1, false); }

  double value(const std::string& family, const std::string& resource) const {
    const std::string page = registry.text();
    const std::string series = "\nkeelson_resource_" + family + "{resource=\"" + resource + "\"} ";
    const size_t at = page.find(series);
    return at == std::string::npos ? 0 : std::stod(page.substr(at + series.size()));
  }
  void expect_equal_to_report() {
    const SpaceReport report = *scan_space(*store.engine.checkpoint(), absl::OkStatus, {});
    for (const ResourceUsage& each : report.resources) {
      EXPECT_EQ(value("keys", each.name), each.usage.keys) << each.name;
      EXPECT_EQ(value("bytes", each.name), each.usage.bytes) << each.name;
    }
  }

  engine::Driver store;
  base::Registry registry;
  bool hides_tenants = false;
  ResourceMetrics metrics{registry, [this] { return hides_tenants; }};
  std::function<void()> around_pin = [] {};
};

TEST_F(ResourceMetricsTest, AddsChangesToTheKeysThatWereRecovered) {
  store.put("/registry/pods/a/old", "12345");
  store.put("/registry/pods/a/two", "12345");
  reset();
  put("/registry/pods/a/old", 10);
  EXPECT_THAT(registry.text(), testing::Not(testing::HasSubstr("keelson_resource_keys")));
  ASSERT_OK(metrics.refresh(*this, false));
  put("/registry/pods/a/new", 1);
  erase("/registry/pods/a/two");
  EXPECT_EQ(value("keys", "pods"), 2);
  EXPECT_EQ(value("bytes", "pods"), 30 + 21);
  EXPECT_EQ(value("writes_total", "pods"), 3);
  EXPECT_THAT(registry.text(), testing::HasSubstr("# TYPE keelson_resource_writes_total counter"));
}

TEST_F(ResourceMetricsTest, NamesOnlyBuiltInResourcesWhileTenantsAreHidden) {
  ASSERT_OK(metrics.refresh(*this, false));
  for (const char* key : {"/registry/pods/a/b", "/acme/pods/a/b", "/x/acme/services/specs/a/b",
                          "/registry/acme.io/widgets/a/b", "/acme/acme.io/pods/a/b", "/acme/key"})
    put(key, 1);
  EXPECT_EQ(value("keys", "/acme/pods"), 1);
  hides_tenants = true;
  EXPECT_THAT(registry.text(), testing::Not(testing::HasSubstr("acme")));
  EXPECT_EQ(value("keys", "pods"), 2);
  EXPECT_EQ(value("keys", "services"), 1);
  EXPECT_EQ(value("keys", "other"), 3);
}

TEST_F(ResourceMetricsTest, CountsAKeyThatOneTransactionChangesTwice) {
  put("/a/k", 5);
  ASSERT_OK(metrics.refresh(*this, false));
  model::TxnRequest txn;
  for (const char* key : {"/a/k", "/a/new"}) {
    model::PutRequest request;
    request.key = key;
    txn.success.emplace_back(request);
  }
  model::DeleteRangeRequest all;
  all.key = "/";
  all.range_end = std::string_view("\0", 1);
  txn.success.emplace_back(all);
  write(std::move(txn));
  EXPECT_EQ(value("writes_total", "/a/"), 5);
  EXPECT_EQ(value("keys", "/a/"), 0);
  EXPECT_EQ(value("bytes", "/a/"), 0);
}

TEST_F(ResourceMetricsTest, IsExactWhenWritesCompactionsAndResetsInterruptTheCount) {
  std::mt19937_64 random(tests::run_seed());
  const auto key = [&] {
    return "/r" + std::to_string(random() % 8) + "/" + std::to_string(random() % 6);
  };
  around_pin = [&] {
    for (int i = 0; i < 5; ++i) random() % 3 == 0 ? erase(key()) : put(key(), random() % 40);
    if (random() % 6 == 0) store.compact(store.engine.revision());
    if (random() % 8 != 0) return;
    store.put(key(), "arrives in a snapshot");
    reset();
  };
  for (int round = 0; round < 100; ++round) {
    store.settle();
    reset();
    while (!metrics.refresh(*this, false).ok()) {
    }
    expect_equal_to_report();
  }
}

TEST_F(ResourceMetricsTest, GivesLargeAndBuiltInResourcesBackTheirSeries) {
  ASSERT_OK(metrics.refresh(*this, false));
  for (int i = 1000; i < 2000; ++i) put("/junk" + std::to_string(i) + "/k", 100);
  put("/large/k", 1000);
  put("/registry/leases/a/b", 0);
  EXPECT_EQ(metrics.paths().size(), ResourceTable::kCapacity);
  EXPECT_EQ(value("keys", "/large/"), 0);
  EXPECT_EQ(value("keys", "other"), 1002 - ResourceTable::kCapacity);

  around_pin = [&] { EXPECT_EQ(value("keys", "/junk1000/"), 1) << "no gap during the count"; };
  ASSERT_OK(metrics.refresh(*this, true));
  around_pin = [] {};
  put("/large/k", 2000);
  EXPECT_EQ(metrics.paths().size(), ResourceTable::kCapacity);
  EXPECT_EQ(value("bytes", "/large/"), 2008);
  EXPECT_EQ(value("keys", "leases"), 1);
  EXPECT_EQ(value("keys", "other"), 1002 - ResourceTable::kCapacity);
  EXPECT_EQ(value("writes_total", "other"), 1002 - ResourceTable::kCapacity);
  EXPECT_EQ(value("writes_total", "/junk1000/"), 1);

  erase("/junk", "/junl");
  ASSERT_OK(metrics.refresh(*this, true));
  EXPECT_THAT(metrics.paths(), testing::UnorderedElementsAre("/large/", "/registry/leases/"));
  EXPECT_EQ(value("keys", "other"), 0);
}

TEST_F(ResourceMetricsTest, ReadsNothingOnceItIsComplete) {
  ASSERT_OK(metrics.refresh(*this, false));
  put("/a/k", 1);
  around_pin = [] { ADD_FAILURE() << "the state was read"; };
  EXPECT_OK(metrics.refresh(*this, true));
}

}  // namespace
}  // namespace keelson::diagnostics
