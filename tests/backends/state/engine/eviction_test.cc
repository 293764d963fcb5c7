// Which values stay in memory, what needs the disk, and what an unreadable value does.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "backends/contract/key_versions.h"
#include "tests/backends/state/engine/engine_support.h"
#include "tests/support/fake_values.h"
#include "tests/support/status.h"

namespace keelson::engine {
namespace {

using model::Error;

class EvictionTest : public testing::Test {
 protected:
  static constexpr int64_t kValueBytes = 1000, kCacheBytes = 20 * 1024;

  static std::string value_of(std::string key) {
    key.resize(kValueBytes, '.');
    return key;
  }
  void store_and_evict() {
    values->store(*driver.engine.unpinned_checkpoint());
    while (driver.engine.cache_slice()) {
    }
  }
  // Keys with `prefix`; the first gets the next revision.
  void fill(const std::string& prefix, int count) {
    for (int i = 0; i < count; ++i) {
      const std::string key = prefix + std::to_string(i);
      driver.put(key, value_of(key));
      store_and_evict();
    }
  }
  static model::RangeRequest range_of(std::string_view key, std::string_view end = "") {
    model::RangeRequest request;
    request.key = key;
    request.range_end = end;
    return request;
  }
  bool in_memory(std::string_view key) {
    return driver.engine.range(range_of(key), Evicted::kFail).error == Error::kNone;
  }
  static model::TxnRequest put_if_value(std::string_view key, std::string_view value) {
    model::TxnRequest txn;
    model::Compare& compare = txn.compare.emplace_back();
    compare.target = model::CompareTarget::kValue;
    compare.key = key;
    compare.value = value;
    model::PutRequest put;
    put.key = "done";
    txn.success.emplace_back(put);
    return txn;
  }

  const std::shared_ptr<tests::FakeValues> values = std::make_shared<tests::FakeValues>();
  const std::shared_ptr<base::MemoryBudget> budget =
      std::make_shared<base::MemoryBudget>(50 * kValueBytes, 0);
  int unreadable = 0;
  Driver driver{{.cache = {.values = values,
                           .value_bytes = kCacheBytes,
                           .budget = budget,
                           .unreserved_bytes = kValueBytes,
                           .on_unreadable = [this](const absl::Status&) { ++unreadable; }}}};
};

TEST_F(EvictionTest, KeepsTheNewestValuesWithinTheLimit) {
  fill("k", 200);
  EXPECT_LE(driver.engine.cached_bytes(), kCacheBytes);
  EXPECT_GT(driver.engine.cached_bytes(), kCacheBytes - 2 * kValueBytes);
  EXPECT_FALSE(in_memory("k0"));
  EXPECT_TRUE(in_memory("k199"));
  EXPECT_EQ(driver.engine.required_bytes() + driver.engine.cached_bytes(),
            driver.engine.resident_bytes());
}

TEST_F(EvictionTest, EvictsNothingBeforeItIsStored) {
  for (int i = 0; i < 50; ++i) driver.put("k" + std::to_string(i), value_of("v"));
  EXPECT_FALSE(driver.engine.cache_slice());
  EXPECT_TRUE(in_memory("k0"));
  EXPECT_EQ(values->requests, 1);
  values->fails = true;
  EXPECT_EQ(driver.engine.required_bytes(), driver.engine.resident_bytes());
}

TEST_F(EvictionTest, AValueThatIsReadOutlastsWritesAndScans) {
  fill("k", 100);
  ASSERT_EQ(driver.engine.range(range_of("k0")).error, Error::kNone);
  store_and_evict();
  for (int round = 0; round < 20; ++round) {
    ASSERT_TRUE(in_memory("k0")) << round;
    fill("w", 10);
    ASSERT_EQ(driver.engine.history({3, 40, {"k", "l"}, false, 100, 100}).error, Error::kNone);
    store_and_evict();
  }
}

TEST_F(EvictionTest, AValueEarnsItsPlaceByASecondRead) {
  fill("k", 100);
  const auto get = [&](int i) {
    ASSERT_EQ(driver.engine.range(range_of("k" + std::to_string(i))).error, Error::kNone);
    store_and_evict();
  };
  for (int i = 0; i < 50; ++i) get(i);
  for (int i = 1; i < 50; ++i) EXPECT_FALSE(in_memory("k" + std::to_string(i))) << i;
  get(7);
  EXPECT_TRUE(in_memory("k7"));
}

TEST_F(EvictionTest, RepeatedListsAndSnapshotsDisplaceNothing) {
  Driver large{{.cache = {.values = values, .value_bytes = kCacheBytes}}};
  const auto settle = [&] {
    values->store(*large.engine.unpinned_checkpoint());
    while (large.engine.cache_slice()) {
    }
  };
  for (int i = 100; i < 300; ++i) large.put("k" + std::to_string(i), value_of("v"));
  settle();
  for (int round = 0; round < 3; ++round) {
    ASSERT_EQ(large.engine.range(range_of("k", "l")).error, Error::kNone);
    model::RangeRequest page = range_of("k", "l");
    page.limit = 50;
    ASSERT_EQ(large.engine.range(page).error, Error::kNone);
    large.engine.checkpoint()->rows(backends::Bucket::kKey, [](auto, auto) { return true; });
    settle();
  }
  EXPECT_EQ(large.engine.range(range_of("k285", "l"), Evicted::kFail).error, Error::kNone);
}

TEST_F(EvictionTest, TheCacheYieldsUpToHalfOfItsSizeToTheIndex) {
  constexpr int64_t kBoth = 1 << 20;
  Driver growing{{.cache = {.values = values, .with_index_bytes = kBoth}}};
  const auto grow_to = [&](Revision revision) {
    while (growing.engine.revision() < revision)
      growing.put("k" + std::to_string(growing.engine.revision()), value_of("v"));
    values->store(*growing.engine.unpinned_checkpoint());
    while (growing.engine.cache_slice()) {
    }
  };
  grow_to(1000);
  EXPECT_GT(growing.engine.cached_bytes(), kBoth * 6 / 10);
  EXPECT_LE(growing.engine.resident_bytes(), kBoth);
  grow_to(10'000);
  EXPECT_NEAR(growing.engine.cached_bytes(), kBoth / 2.0, 2 * kValueBytes);
}

TEST_F(EvictionTest, ALongHistoryOfOneKeyIsEvicted) {
  for (int i = 0; i < 2000; ++i) driver.put("k", value_of("v"));
  store_and_evict();
  EXPECT_LE(driver.engine.cached_bytes(), kCacheBytes);
  EXPECT_EQ(driver.engine.check(), "");
}

TEST_F(EvictionTest, KeysCountsHashesAndCompactionsReadNothing) {
  Driver whole;
  for (int i = 0; i < 100; ++i)
    whole.put("k" + std::to_string(i), value_of("k" + std::to_string(i)));
  fill("k", 100);
  model::RangeRequest request = range_of("k", "l");
  request.keys_only = true;
  EXPECT_EQ(driver.engine.range(request, Evicted::kFail).body, whole.engine.range(request).body);
  for (Driver* each : {&driver, &whole}) {
    each->erase("k1", "k3");
    each->compact(102);
    each->settle();
  }
  EXPECT_EQ(driver.engine.hash_kv(102).hash, whole.engine.hash_kv(102).hash);
  EXPECT_EQ(driver.engine.hash_kv(0).hash, whole.engine.hash_kv(0).hash);
  EXPECT_EQ(driver.engine.hash().hash, whole.engine.hash().hash);
  size_t bytes = 0;
  driver.engine.checkpoint()->key_row_sizes([&](std::string_view key, std::string_view row) {
    bytes += key.size() + row.size();
    return true;
  });
  EXPECT_EQ(bytes, whole.engine.live_row_bytes());
  EXPECT_EQ(values->loads, 0);
}

TEST_F(EvictionTest, AResponseThatNobodyWaitsForReadsNothing) {
  fill("k", 100);
  model::DeleteRangeRequest deletion;
  deletion.key = "k";
  deletion.range_end = "l";
  deletion.prev_kv = true;
  const Applied applied =
      driver.engine.apply(command(deletion), Index(++driver.index), Term(2), {}, Evicted::kOmit);
  driver.engine.publish();
  EXPECT_EQ(applied.error, Error::kNone);
  EXPECT_EQ(driver.engine.live_keys(), 0);
  EXPECT_EQ(values->loads, 0);
}

TEST_F(EvictionTest, RejectsAResponseBeyondTheLimitBeforeReadingIt) {
  fill("k", 100);
  EXPECT_EQ(driver.engine.range(range_of("k", "l")).error, Error::kResponseExceedsMemory);
  EXPECT_EQ(values->loads, 0);
  driver.erase("k", "l");
  EXPECT_EQ(driver.engine.history({102, 102, {"k", "l"}, true, 1000, 1000}).error,
            Error::kResponseExceedsMemory);
}

TEST_F(EvictionTest, AReaderLearnsHowMuchMemoryToWaitFor) {
  fill("k", 10);
  const base::Reservation hoarded = budget->overdraw(budget->capacity() - kValueBytes);
  MemoryTicket ticket;
  EXPECT_EQ(driver.engine.range(range_of("k", "l"), Evicted::kLoad, &ticket).error,
            Error::kMemoryBusy);
  EXPECT_EQ(ticket.wanted / kValueBytes, 10);
  ticket.granted = ticket.wanted;
  EXPECT_EQ(driver.engine.range(range_of("k", "l"), Evicted::kLoad, &ticket).error, Error::kNone);

  fill("kk", 5);  // during the wait
  EXPECT_EQ(driver.engine.range(range_of("k", "l"), Evicted::kLoad, &ticket).error,
            Error::kMemoryBusy);
  EXPECT_EQ(ticket.wanted / kValueBytes, 15);
}

TEST_F(EvictionTest, EstimatesWhatAWriteTakes) {
  const std::string long_key(2000, 'l');
  for (int i = 0; i < 10; ++i) driver.put(long_key + std::to_string(i), value_of("v"));
  model::Command command;
  command.body = model::DeleteRangeRequest{.key = "l", .range_end = "m"};
  EXPECT_GT(driver.engine.memory_for(command).tombstones, 20'000);

  const std::string key = long_key + "0";
  model::PutRequest put;
  put.key = key;
  put.ignore_value = true;
  command.body = put;
  EXPECT_GT(driver.engine.memory_for(command).total, kValueBytes);

  model::RangeRequest filtered = range_of("l", "m");
  filtered.min_mod_revision = 1000;
  command.body.emplace<model::TxnRequest>().success.emplace_back(filtered);
  EXPECT_EQ(driver.engine.memory_for(command).total, 0);
}

TEST_F(EvictionTest, AnUnreadableValueFailsItsReadersOnly) {
  fill("k", 100);
  values->lose(2);
  EXPECT_EQ(driver.engine.range(range_of("k0")).error, Error::kValueUnreadable);
  EXPECT_EQ(driver.engine
                .read_txn([] {
                  model::TxnRequest txn = put_if_value("k0", "x");
                  txn.success.clear();
                  return txn;
                }())
                .error,
            Error::kValueUnreadable);
  EXPECT_EQ(driver.engine.history({2, 5, {"k", "l"}, false, 10, 10}).error,
            Error::kValueUnreadable);
  EXPECT_EQ(driver.engine.preload(command(put_if_value("k0", "x"))), Error::kValueUnreadable);
  const auto source = driver.engine.checkpoint();
  source->rows(backends::Bucket::kKey, [](auto, auto) { return true; });
  EXPECT_EQ(source->failure().code(), absl::StatusCode::kDataLoss);
  EXPECT_EQ(unreadable, 5);
  EXPECT_EQ(driver.engine.range(range_of("k1")).error, Error::kNone);
}

// Every member must make the same change, whatever it can read.
TEST_F(EvictionTest, AnUnreadablePreviousValueFailsTheResponseButNotTheWrite) {
  fill("k", 100);
  values->lose(2);
  model::PutRequest put;
  put.key = "k0";
  put.value = "new";
  put.prev_kv = true;
  EXPECT_EQ(driver.apply(put).error, Error::kValueUnreadable);
  EXPECT_EQ(driver.engine.revision(), 102);
  EXPECT_OK(driver.engine.halted());
}

TEST_F(EvictionTest, HaltsAtAnEntryWhoseOutcomeDependsOnAnUnreadableValue) {
  fill("k", 100);
  const std::string first = value_of("k0");
  ASSERT_EQ(driver.apply(put_if_value("k0", first)).error, Error::kNone);
  ASSERT_EQ(driver.engine.revision(), 102);
  values->lose(3);
  model::TxnRequest txn;
  model::PutRequest put;
  put.key = "other";
  txn.success.emplace_back(put);
  put.key = "k1";
  put.ignore_value = true;
  txn.success.emplace_back(put);
  driver.apply(std::move(txn));
  EXPECT_EQ(driver.engine.halted().code(), absl::StatusCode::kDataLoss);
  EXPECT_EQ(driver.engine.revision(), 102);
  EXPECT_EQ(driver.engine.applied_index(), Index(driver.index - 1));
}

TEST_F(EvictionTest, PreloadBringsBackWhatAWriteNames) {
  fill("k", 100);
  const model::Command update = command(put_if_value("k0", "x"));
  ASSERT_TRUE(driver.engine.touches_evicted(update));
  EXPECT_EQ(driver.engine.preload(update), Error::kNone);
  store_and_evict();
  EXPECT_FALSE(driver.engine.touches_evicted(update));
}

TEST_F(EvictionTest, GoesOnUnderACheckpointButNotUnderAReport) {
  const auto source = driver.engine.checkpoint();
  fill("k", 100);
  EXPECT_LE(driver.engine.cached_bytes(), kCacheBytes);
  backends::key_versions(*source).each_version(
      "", [](const model::Record&, bool) { return backends::KeyVersions::Next::kNextKey; });
  fill("l", 100);
  EXPECT_TRUE(in_memory("l0"));
}

TEST_F(EvictionTest, RemovalWaitsUntilTheCompactedRevisionIsStored) {
  values->delays_removal = true;
  driver.put("k", "1");
  driver.put("k", "2");
  driver.compact(3);
  driver.settle();
  EXPECT_FALSE(driver.engine.compaction_finished(3));
  EXPECT_EQ(driver.engine.unpinned_checkpoint()->removed_through(), -1);
  EXPECT_GT(values->requests, 0);
  store_and_evict();
  driver.settle();
  EXPECT_TRUE(driver.engine.compaction_finished(3));
  EXPECT_EQ(driver.engine.unpinned_checkpoint()->removed_through(), 3);
}

}  // namespace
}  // namespace keelson::engine
