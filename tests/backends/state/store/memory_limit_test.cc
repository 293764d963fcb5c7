// The limits of an instance that applies what others write, or loads their snapshot.
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <thread>

#include "tests/backends/state/store/harness.h"
#include "tests/backends/state/store/shared_log.h"

namespace keelson::store {
namespace {

using model::Error;

constexpr int64_t kLimit = 1 << 20;

struct Instance {
  Instance(SharedLog& shared, uint64_t id, int64_t StoreOptions::*limit = nullptr)
      : log(shared, MemberId(id)), harness(log, options(limit)) {
    harness.start();
  }
  static StoreOptions options(int64_t StoreOptions::*limit) {
    StoreOptions out = plain_options();
    if (limit != nullptr) out.*limit = kLimit;
    return out;
  }
  size_t alarms() { return harness.store().status().alarms.size(); }
  // Runs the periodic work, and applies what that proposes.
  void tick() {
    for (int i = 0; i < 3; ++i) {
      harness.clock.advance(std::chrono::seconds(1));
      harness.turn();
    }
  }

  SharedLog::Process log;
  Harness harness;
};

// An instance without clients of its own ignored its limits and grew until it was killed.
TEST(ReplicatedLimit, RaisesAnAlarmThatOnlyItsOwnerClears) {
  for (auto limit : {&StoreOptions::quota_bytes, &StoreOptions::memory_limit_bytes}) {
    SharedLog shared;
    Instance large(shared, 1), small(shared, 2, limit);
    small.log.lag();
    large.harness.fill(20, std::string(100'000, 'v'));
    const Revision last = large.harness.put("k", "last").revision;
    small.log.go_on();
    EXPECT_EQ(small.harness.value("k"), "last") << "it keeps applying";
    Harness::eventually([&] { return large.alarms() == 1; });
    EXPECT_EQ(large.harness.put("k", "v").error, Error::kNoSpace);

    const model::AlarmRequest disarm{model::AlarmAction::kDeactivate, MemberId(2),
                                     model::AlarmType::kNoSpace};
    large.harness.propose(command_of(disarm)).get();
    Harness::eventually([&] { return large.alarms() == 1 && small.alarms() == 1; });
    EXPECT_EQ(shared.count<model::AlarmRequest>(), 3) << "raised, disarmed, raised again";

    small.log.lag();
    large.harness.propose(command_of(model::CompactionRequest{last, true})).get();
    large.tick();
    EXPECT_EQ(large.harness.put("k", "v").error, Error::kNoSpace);
    small.log.go_on();
    Harness::eventually([&] {
      small.tick();
      return large.alarms() == 0;
    });
    EXPECT_EQ(large.harness.put("k", "v").error, Error::kNone);
  }
}

// Tombstones took a full store beyond what a restart accepts.
TEST(MemoryLimit, AFullStoreIsEmptiedByDeletesAndCompactionsInTurn) {
  SharedLog shared;
  SharedLog::Process log(shared, MemberId(1));
  StoreOptions options = plain_options();
  options.memory_limit_bytes = 4 * kLimit;
  options.memory_refuse_bytes = 5 * kLimit;
  options.memory_budget = std::make_shared<base::MemoryBudget>(64 * kLimit, 0);
  Harness harness(log, options);
  harness.start();
  const auto key = [](int i) { return std::to_string(10'000 + i) + std::string(4000, 'k'); };
  int keys = 0;
  while (harness.put(key(keys), "").error == Error::kNone) ++keys;
  const auto remove = [&](std::string_view from, std::string_view end) {
    return harness.propose(command_of(model::DeleteRangeRequest{from, end, false})).get().error;
  };
  EXPECT_EQ(remove("1", "2"), Error::kDeleteExceedsMemory);
  EXPECT_EQ(harness.store().status().keys, keys);

  int compactions = 0;
  for (int i = 0; i < keys; ++i) {
    if (remove(key(i), "") == Error::kNone) continue;
    const Revision now = harness.store().published_revision();
    harness.propose(command_of(model::CompactionRequest{now, true})).get();
    ++compactions;
    ASSERT_EQ(remove(key(i), ""), Error::kNone);
  }
  EXPECT_GT(compactions, 0);
  EXPECT_EQ(harness.store().status().keys, 0);
}

// A checkpoint of another instance that calls `while_loading` before it delivers the keys.
struct Incoming final : backends::CheckpointReader {
  explicit Incoming(Instance& from) : source(from.log.checkpoint()) {}
  Index index() const override { return source->index(); }
  Term term() const override { return source->term(); }
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) override {
    if (bucket == backends::Bucket::kKey && while_loading) while_loading();
    source->rows(bucket, visit);
  }
  absl::Status failure() const override { return error; }

  std::unique_ptr<backends::CheckpointSource> source;
  std::function<void()> while_loading;
  absl::Status error;
};

// The old state stayed in memory while the new one was loaded.
class KeyRelease : public testing::Test {
 protected:
  void SetUp() override {
    request_.key = "k";
    request_.serializable = true;
    writer_.harness.propose(command_of(model::LeaseGrantRequest{600, 7})).get();
    old_revision_ = writer_.harness.put("k", std::string(kLimit / 2, 'o'), 7).revision;
    ASSERT_EQ(behind_.harness.value("k").size(), size_t{kLimit / 2});
    behind_.log.lag();
    writer_.harness.put("k", "new");
  }
  model::HistoryChunk history() { return store_.history({2, 100, {"k", ""}, false, 10, 10}); }
  void fail_a_load() {
    Incoming broken(writer_);
    broken.error = absl::UnavailableError("connection lost");
    behind_.log.install_unlocked(broken);
  }
  void load() {
    Incoming whole(writer_);
    behind_.log.install_unlocked(whole);
  }

  SharedLog shared_;
  Instance writer_{shared_, 1}, behind_{shared_, 2, &StoreOptions::memory_limit_bytes};
  model::Store& store_ = behind_.harness.store();
  model::RangeRequest request_;
  Revision old_revision_ = 0;
};

TEST_F(KeyRelease, NothingEmptyIsServedOrSavedUntilALoadSucceeds) {
  Awaited<model::Store::CursorReply> stream;
  store_.range_stream(request_, stream.done());
  fail_a_load();
  fail_a_load();
  EXPECT_EQ(store_.published_revision(), old_revision_);
  EXPECT_EQ(store_.leases(), std::vector<LeaseId>{7});
  EXPECT_EQ(stream.get().cursor->next(1, 1).error, engine::kKeysReleased);
  EXPECT_EQ(history().error, engine::kKeysReleased);
  EXPECT_EQ(behind_.log.checkpoint(), nullptr);
  Awaited<model::HashReply> hash;
  store_.hash_kv(0, hash.done());
  EXPECT_EQ(hash.get().error, engine::kKeysReleased);
  Awaited<model::Reply> read = behind_.harness.range(request_);
  EXPECT_FALSE(read.ready());

  load();
  EXPECT_EQ(read.get().body, writer_.harness.range(request_).get().body);
  EXPECT_EQ(history().events.size(), 2u);
  EXPECT_NE(behind_.log.checkpoint(), nullptr);
}

TEST_F(KeyRelease, TheLoadWaitsForACheckpointOfTheOldState) {
  auto checkpoint = behind_.log.checkpoint();
  std::atomic<bool> saved{false};
  Incoming incoming(writer_);
  incoming.while_loading = [&] { EXPECT_TRUE(saved); };
  std::thread log_thread([&] { behind_.log.install_unlocked(incoming); });
  Harness::eventually([&] { return history().error == engine::kKeysReleased; });
  size_t bytes = 0;
  checkpoint->rows(backends::Bucket::kKey, [&](std::string_view, std::string_view row) {
    bytes += row.size();
    return true;
  });
  EXPECT_GT(bytes, size_t{kLimit / 2}) << "the checkpoint is complete";
  saved = true;
  checkpoint.reset();
  log_thread.join();
  EXPECT_EQ(behind_.harness.value("k"), "new");
}

TEST_F(KeyRelease, DoesNotClearTheAlarm) {
  behind_.log.go_on();
  writer_.harness.put("k", std::string(kLimit, 'v'));
  Harness::eventually([&] { return behind_.alarms() == 1 && writer_.alarms() == 1; });
  behind_.log.lag();
  fail_a_load();
  // Reads time out in the periodic work, so after two of them one whole round has run.
  for (int i = 0; i < 2; ++i) {
    Awaited<model::Reply> read = behind_.harness.range(request_);
    behind_.harness.clock.advance(std::chrono::seconds(10));
    EXPECT_EQ(read.get().error, Error::kTimeout);
  }
  EXPECT_EQ(shared_.count<model::AlarmRequest>(), 1);
}

}  // namespace
}  // namespace keelson::store
