// Which writes a ledger admits, as the usage and the time change.
#include "shim/quota/ledger.h"

#include <gmock/gmock.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "api/base/wire.h"
#include "api/kubernetes/envelope.h"
#include "shim/quota/quota_file.h"
#include "tests/support/manual_clock.h"
#include "tests/support/status.h"

namespace keelson::quota {
namespace {

using namespace std::chrono_literals;

class LedgerTest : public testing::Test {
 protected:
  void configure(const std::string& limits, const std::string& more_rules = "") {
    const auto next = std::make_shared<Ledger>(
        parse_quota_file("quotas: [{prefix: '/*/', " + limits + "}, " + more_rules + "]").value());
    for (const auto& [key, bytes] : sizes_) {
      if (bytes > 0) next->count(key, bytes);
    }
    if (ledger_ != nullptr) next->inherit(*ledger_);
    ledger_ = next;
  }
  Ledger::Admission admit(const std::string& key, int64_t bytes, std::string_view value = "") {
    if (ledger_->try_admit(key, bytes, clock_.now())) return nullptr;
    const model::PlannedPut put{key, value, bytes, sizes_[key]};
    return ledger_->admit({&put, 1}, clock_.now());
  }
  // As a write through another member. 0 bytes delete the key.
  void apply(const std::string& key, int64_t bytes) {
    const auto record = [&](int64_t size) {
      return model::RecordRef::adopt(
          size == 0 ? model::Record::make_tombstone(key, 2)
                    : model::Record::make({key, std::string(size - key.size(), 'v'), 1, 2, 1}));
    };
    const model::Event event{{}, record(bytes), record(std::exchange(sizes_[key], bytes))};
    event.record.get()->set_previous(event.previous.get());
    const model::RevisionEvents revision{2, {&event, 1}};
    ledger_->apply({&revision, 1}, clock_.now());
  }
  bool put(const std::string& key, int64_t bytes, std::string_view value = "") {
    const Ledger::Admission admission = admit(key, bytes, value);
    if (admission.ok()) apply(key, bytes);
    return admission.ok();
  }
  int puts_until_rejected() {
    int count = 0;
    while (count < 1000 && put("/a/key", 10)) ++count;
    return count;
  }

  tests::ManualClock clock_;
  std::map<std::string, int64_t> sizes_;
  std::shared_ptr<Ledger> ledger_;
};

TEST_F(LedgerTest, WritesInFlightCountUntilTheyFail) {
  configure("bytes: 100, keys: 2");
  auto first = admit("/a/1", 60);
  EXPECT_EQ(error_message(admit("/a/2", 41)),
            "keelson: quota exceeded for prefix /a/: 60 B of 100 B are in use, and the request "
            "adds 41 B");
  const auto second = admit("/a/2", 10);
  ledger_->remove_idle_accounts(clock_.now() + 1h);
  EXPECT_THAT(error_message(admit("/a/3", 10)), testing::HasSubstr("2 of 2 keys"));
  EXPECT_TRUE(put("/b/1", 100));
  first.value().reset();
  EXPECT_TRUE(put("/a/3", 90));
}

TEST_F(LedgerTest, WritesWithoutAReservationExceedALimitByLittle) {
  for (const auto& [limits, admitted] : {std::pair{"keys: 641", 650},
                                         {"bytes: 6410", 650},
                                         {"writes-per-second: 1, burst: 640", 640}}) {
    sizes_ = {{"/a/key", 10}};
    configure(limits);
    std::vector<Ledger::Admission> in_flight;
    while (in_flight.size() < 1000 && in_flight.emplace_back(admit("/a/new", 10)).ok()) continue;
    EXPECT_EQ(std::ssize(in_flight) - 1, admitted) << limits;
  }
}

TEST_F(LedgerTest, EachKeyHasItsOwnBoundedHeadroom) {
  configure("bytes: 1Mi");
  ASSERT_TRUE(put("/a/1", 5000) && put("/a/2", 5000));
  configure("bytes: 100");
  int64_t size = 5000;
  while (size < 100'000 && put("/a/1", size + 1)) ++size;
  EXPECT_EQ(size, 5000 + model::kQuotaHeadroom);
  configure("bytes: 100");
  EXPECT_FALSE(put("/a/1", size + 1));
  EXPECT_TRUE(put("/a/1", size));
  EXPECT_TRUE(put("/a/2", 5000 + model::kQuotaHeadroom));
  const char* terminating = R"({"metadata":{"deletionTimestamp":"2026-01-01T00:00:00Z"}})";
  EXPECT_TRUE(put("/a/1", 5000 + kLargeHeadroom, terminating));
  EXPECT_FALSE(put("/a/1", 5001 + kLargeHeadroom, terminating));
  EXPECT_FALSE(put("/a/3", 10, terminating));
}

TEST_F(LedgerTest, TheRateCountsTheWritesOfAllMembersOnce) {
  configure("writes-per-second: 10, burst: 20");
  EXPECT_EQ(puts_until_rejected(), 20);
  configure("writes-per-second: 10, burst: 20");
  clock_.advance(1s);
  for (int i = 0; i < 3; ++i) apply("/a/other", 10);
  apply("/a/other", 0);
  EXPECT_OK(admit("/a/fails", 10));
  EXPECT_EQ(puts_until_rejected(), 6);
  clock_.advance(1h);
  EXPECT_EQ(puts_until_rejected(), 20);
}

TEST_F(LedgerTest, CatchingUpDoesNotUseUpTheRate) {
  configure("writes-per-second: 10, burst: 20");
  for (const auto pause : {0s, 60s}) {  // after the start, and later
    clock_.advance(pause);
    for (int i = 0; i < 500; ++i) apply("/a/other", 10);
    EXPECT_EQ(puts_until_rejected(), 20);
  }
  for (int i = 0; i < 500; ++i) apply("/a/other", 10);
  clock_.advance(2s);
  EXPECT_EQ(puts_until_rejected(), 10);
}

TEST_F(LedgerTest, AnUpdateLoopWritesItsByteRateWhateverItsSize) {
  for (const int64_t size : {1000, 400'000, 1'500'000}) {
    ledger_ = nullptr;
    configure("bytes-per-second: 100kB");
    int64_t written = 0;
    for (int step = 0; step < 20'000; ++step, clock_.advance(5ms))
      written += put("/a/report", size) ? size : 0;
    EXPECT_NEAR(written, (5 + 100) * 100'000, size + 1000) << size;
  }
  while (put("/a/report", 1000)) continue;
  EXPECT_THAT(error_message(admit("/a/report", 10)), testing::HasSubstr("of writes per second"));
  EXPECT_TRUE(put("/b/report", 1000));
}

TEST_F(LedgerTest, TheByteRateCountsTheWritesOfOtherMembers) {
  configure("bytes-per-second: 1000");
  ASSERT_TRUE(put("/a/key", 1000));
  apply("/a/other", 10'000);
  apply("/a/other", 10);
  clock_.advance(5900ms);
  EXPECT_FALSE(put("/a/key", 10));
  clock_.advance(200ms);
  EXPECT_TRUE(put("/a/key", 10));
}

TEST_F(LedgerTest, AnUnlimitedRateExemptsFromThatRateOfAShorterPrefixOnly) {
  configure("keys: 3, writes-per-second: 1, burst: 2, bytes-per-second: 1000",
            "{prefix: '/*/leases/', keys: unlimited, writes-per-second: unlimited}");
  for (int i = 0; i < 10; ++i) EXPECT_TRUE(put("/a/leases/1", 100));
  EXPECT_EQ(puts_until_rejected(), 2);
  EXPECT_TRUE(put("/a/leases/2", 100));
  EXPECT_THAT(error_message(admit("/a/leases/3", 100)), testing::HasSubstr("3 of 3 keys"));
  EXPECT_TRUE(put("/a/leases/2", 5000));
  EXPECT_THAT(error_message(admit("/a/leases/2", 100)), testing::HasSubstr("B of writes"));
}

TEST_F(LedgerTest, ALargeValueIsNotExemptFromTheByteRateOfAShorterPrefix) {
  configure("bytes-per-second: 1000", "{prefix: '/*/leases/', bytes-per-second: unlimited}");
  EXPECT_TRUE(put("/a/leases/large", 250'000));
  EXPECT_FALSE(put("/a/leases/large", 250'000));
  EXPECT_TRUE(put("/a/leases/small", kMaxExemptBytes));
}

TEST_F(LedgerTest, ARuleReportsTheUsageAndTheLimitOfOnePrefix) {
  configure("keys: 100",
            "{prefix: '/a/*/', writes-per-second: 10}, {prefix: '/*/pods/', bytes: 1MB},"
            "{prefix: '/*/*/', bytes: 1000}");
  ASSERT_TRUE(put("/a/pods/1", 500'000) && put("/a/secrets/1", 100));
  EXPECT_THAT(ledger_->usage_by_rule(clock_.now()),
              testing::Each(testing::Property(&model::QuotaUsage::fullness, testing::Le(0.5))));
}

TEST_F(LedgerTest, AFullPrefixAdmitsABoundedNumberOfBootstrapObjects) {
  configure("bytes: 100, keys: 1");
  ASSERT_TRUE(put("/a/pods/shop/web", 100));
  EXPECT_FALSE(put("/a/clusterroles/of-a-user", 500));
  EXPECT_FALSE(put("/a/configmaps/clusterroles/system:in-a-namespace-of-that-name", 500));
  EXPECT_FALSE(put("/a/clusterroles/system:large", kLargeHeadroom + 1));
  EXPECT_TRUE(put("/a/roles/kube-system/system:controller:new", 500));
  EXPECT_TRUE(put("/a/roles/kube-system/system:controller:new", 500 + kLargeHeadroom));
  EXPECT_FALSE(put("/a/roles/kube-system/system:controller:new", 501 + kLargeHeadroom));
  int keys = 1;
  while (keys < 40'000 && put("/a/ipaddresses/" + std::to_string(keys), 500)) ++keys;
  EXPECT_EQ(keys, kMaxBootstrapBytes / kMinBootstrapObjectBytes);
}

TEST_F(LedgerTest, TheCountersOfARuleOutliveItsPrefixes) {
  configure("keys: 2");
  ASSERT_TRUE(put("/a/1", 10) && put("/b/1", 10) && put("/b/2", 10) && !put("/b/3", 10));
  EXPECT_EQ(ledger_->usage_by_rule(clock_.now()).at(0).keys, 2);
  for (const char* key : {"/b/1", "/b/2"}) apply(key, 0);
  ledger_->remove_idle_accounts(clock_.now() + 1h);
  const model::QuotaUsage rule = ledger_->usage_by_rule(clock_.now()).at(0);
  EXPECT_EQ(rule.prefix, "/*/");
  EXPECT_EQ(rule.fullness(), 0.5);
  EXPECT_EQ(rule.writes, 3);
  EXPECT_EQ(rule.rejected_keys, 1);
}

TEST_F(LedgerTest, TheExemptionOfTheApiServerIsBounded) {
  configure("bytes: 1, keys: 1, writes-per-second: 0.1");
  EXPECT_TRUE(put("/a/leases/kube-system/apiserver-abc", 500));
  EXPECT_FALSE(put("/a/leases/kube-system/kube-scheduler", 500));
  EXPECT_FALSE(put("/a/masterleases/10.0.0.1", kMaxExemptBytes + 1));
  EXPECT_FALSE(put("/a/configmaps/masterleases/in-a-namespace-of-that-name", 500));
  int keys = 1;
  while (keys < 1000 && put("/a/masterleases/10::" + std::to_string(keys), 100)) ++keys;
  EXPECT_EQ(keys, kMaxExemptKeys);
  EXPECT_TRUE(put("/a/leases/kube-system/apiserver-abc", 501));
}

TEST_F(LedgerTest, ReportsTheUrgentPrefixesAndForgetsEmptyOnes) {
  configure("bytes: 1000, writes-per-second: unlimited");
  for (int i = 10; i < 1000; ++i) ASSERT_TRUE(put("/" + std::to_string(i) + "/k", i));
  EXPECT_FALSE(put("/\n/k", 1001));
  const model::QuotaStatus status = ledger_->status(2, clock_.now());
  EXPECT_EQ(status.prefixes, 991u);
  ASSERT_EQ(status.usage.size(), 2u);
  EXPECT_EQ(status.usage[0].prefix, "/\\x0a/");
  EXPECT_EQ(status.usage[1].prefix, "/999/");
  for (int i = 0; i < 5000; ++i) ASSERT_FALSE(put("/new" + std::to_string(i) + "/k", 1001));
  EXPECT_EQ(ledger_->status(0, clock_.now()).prefixes, 1000u);
  for (int i = 11; i < 1000; ++i) apply("/" + std::to_string(i) + "/k", 0);
  ledger_->remove_idle_accounts(clock_.now() + 1h);
  EXPECT_EQ(ledger_->status(0, clock_.now()).prefixes, 1u);
}

TEST(Kubernetes, FindsTheDeletionTimestampInProtobuf) {
  for (const uint32_t field : {8, 9}) {  // creationTimestamp, deletionTimestamp
    std::string metadata, object, value("k8s\0", 4);
    base::wire::append_message(metadata, field, "\x08\x01");
    base::wire::append_message(object, 1, metadata);
    base::wire::append_message(value, 2, object);
    EXPECT_EQ(kubernetes::is_terminating(value), field == 9);
    EXPECT_FALSE(kubernetes::is_terminating(value.substr(0, value.size() - 1)));
  }
}

}  // namespace
}  // namespace keelson::quota
