// Who waits for the disk when values are evicted, and who waits for memory.
#include <gtest/gtest.h>

#include <future>
#include <memory>
#include <string>

#include "backends/memory/memory_log.h"
#include "tests/backends/state/store/harness.h"
#include "tests/support/fake_values.h"

namespace keelson::store {
namespace {

using model::Error;

// The memory log, with values that the test stores.
class LogWithValues final : public backends::Log, private backends::Storage {
 public:
  bool sole_writer() const override { return true; }
  absl::Status start(backends::LogListener& listener) override {
    listener_ = &listener;
    return log_.start(listener);
  }
  backends::Identity identity() const override { return log_.identity(); }
  backends::Storage& storage() override { return *this; }
  std::shared_ptr<backends::ValueStore> values() override { return fake; }
  void append(std::vector<backends::Proposal> proposals) override {
    log_.append(std::move(proposals));
  }
  void read_barrier(base::Done<backends::BarrierReply> done) override {
    log_.read_barrier(std::move(done));
  }
  void on_applied(Index index) override { log_.on_applied(index); }
  backends::LogStatus status() override { return log_.status(); }
  void stop() override { log_.stop(); }

  void store_values() {
    fake->store(*listener_->unpinned_checkpoint());
    listener_->on_values_stored();
  }

  const std::shared_ptr<tests::FakeValues> fake = std::make_shared<tests::FakeValues>();

 private:
  os::SystemThreads threads_;
  memory::MemoryLog log_{{}, threads_};
  backends::LogListener* listener_ = nullptr;
};

model::RangeRequest request_for(std::string_view key) {
  model::RangeRequest request;
  request.key = key;
  return request;
}

TEST(EvictedValues, AStuckDiskDelaysOnlyTheRequestsThatNeedIt) {
  std::promise<void> disk;
  LogWithValues log;
  log.fake->before_load = [recovered = disk.get_future().share()] { recovered.wait(); };
  StoreOptions options = plain_options();
  options.value_cache_bytes = 1;
  Harness harness(log, options);
  harness.start();
  harness.put("cold", "old value");
  log.store_values();
  model::Reply reply;
  Harness::eventually([&] {
    return harness.store().range_now(request_for("cold"), reply) == model::Store::Wait::kDisk;
  });

  Awaited<model::Reply> get = harness.range(request_for("cold"));
  model::Command update = put_command("cold", "new value");
  std::get<model::PutRequest>(update.body).prev_kv = true;
  Awaited<model::Reply> put = harness.propose(std::move(update));
  Harness::eventually([&] { return log.fake->loads == 2; });
  EXPECT_EQ(harness.put("hot", "value").error, Error::kNone);
  EXPECT_EQ(harness.value("hot"), "value");
  EXPECT_FALSE(get.ready() || put.ready());
  disk.set_value();
  EXPECT_NE(get.get().body.find("old value"), std::string::npos);
  EXPECT_NE(put.get().body.find("old value"), std::string::npos);
}

TEST(EvictedValues, AWriteIsNotProposedAfterItsTimeout) {
  std::promise<void> disk;
  LogWithValues log;
  log.fake->before_load = [recovered = disk.get_future().share()] { recovered.wait(); };
  StoreOptions options = plain_options();
  options.value_cache_bytes = 1;
  Harness harness(log, options);
  harness.start();
  harness.put("cold", "old value");
  log.store_values();
  model::Reply reply;
  Harness::eventually([&] {
    return harness.store().range_now(request_for("cold"), reply) == model::Store::Wait::kDisk;
  });
  model::Command update = put_command("cold", "new value");
  std::get<model::PutRequest>(update.body).prev_kv = true;
  Awaited<model::Reply> put = harness.propose(std::move(update));
  harness.clock.advance(std::chrono::seconds(8));
  disk.set_value();
  EXPECT_EQ(put.get().error, Error::kTimeout);
  EXPECT_EQ(harness.value("cold"), "old value");
}

TEST(EvictedValues, TheCacheDoesNotGrowIntoReservedMemory) {
  LogWithValues log;
  const auto budget = std::make_shared<base::MemoryBudget>(40 << 20, 0);
  StoreOptions options = plain_options();
  options.memory_limit_bytes = 32 << 20;
  options.value_cache_bytes = 1 << 20;
  options.memory_budget = budget;
  Harness harness(log, options);
  harness.start();
  harness.put("small", "value");
  Harness::eventually([&] { return budget->capacity() <= 39 << 20; });

  const base::Reservation responses = budget->try_reserve(38 << 20);
  ASSERT_NE(responses, nullptr);
  for (const char* key : {"a", "b"})
    ASSERT_EQ(harness.put(key, std::string(1'100'000, 'v')).error, Error::kNone);
  Harness::eventually([&] { return budget->overdrawn(); });
  const int requests = log.fake->requests;
  Awaited<model::Reply> put = harness.propose(put_command("d", "value"));
  Harness::eventually([&] { return log.fake->requests > requests + 5; });
  EXPECT_FALSE(put.ready());
  log.store_values();
  EXPECT_EQ(put.get().error, Error::kNone);
}

TEST(EvictedValues, TheCacheYieldsToAResponse) {
  LogWithValues log;
  StoreOptions options = plain_options();
  options.memory_limit_bytes = 32 << 20;
  options.value_cache_bytes = 30 << 20;
  options.memory_budget = std::make_shared<base::MemoryBudget>(24 << 20, 0);
  Harness harness(log, options);
  harness.start();
  for (char key = 'a'; key < 'q'; ++key)
    ASSERT_EQ(harness.put(std::string(1, key), std::string(1'000'000, 'v')).error, Error::kNone);
  log.store_values();

  Awaited<model::Reply> list;
  harness.store().range({.key = "a", .range_end = "z"}, list.done());
  EXPECT_GT(list.get().body.size(), 16'000'000u);
}

class FullOfUnsavedValues : public testing::Test {
 protected:
  static StoreOptions options() {
    StoreOptions out = plain_options();
    out.memory_limit_bytes = 1 << 20;
    return out;
  }
  void SetUp() override {
    harness.start();
    for (const char* key : {"a", "b", "c"}) {
      ASSERT_EQ(harness.put(key, std::string(400'000, 'v')).error, Error::kNone);
    }
    Harness::eventually([&] { return log.fake->requests > 0; });
  }

  LogWithValues log;
  Harness harness{log, options()};
};

TEST_F(FullOfUnsavedValues, WritesWaitForTheCheckpointAndRaiseNoAlarm) {
  const int requests = log.fake->requests;
  Awaited<model::Reply> put = harness.propose(put_command("d", "value"));
  Harness::eventually([&] { return log.fake->requests > requests + 5; });
  EXPECT_FALSE(put.ready());
  log.store_values();
  EXPECT_EQ(put.get().error, Error::kNone);
  EXPECT_TRUE(harness.store().status().alarms.empty());
}

TEST_F(FullOfUnsavedValues, RaiseTheAlarmIfTheyCannotBeSaved) {
  log.fake->fails = true;
  EXPECT_EQ(harness.put("d", "value").error, Error::kNoSpace);
}

}  // namespace
}  // namespace keelson::store
