// Quota, NOSPACE and the way out of it; defragmentation.
#include <gtest/gtest.h>

#include <algorithm>

#include "backends/memory/memory_log.h"
#include "backends/state/store/write/quota.h"
#include "tests/backends/state/store/harness.h"

namespace keelson::store {
namespace {

using model::Error;
using std::chrono::seconds;

constexpr int64_t kQuota = 1 << 20;

model::TxnRequest txn_of(std::vector<size_t> success, std::vector<size_t> failure) {
  static const std::string value(10'000, 'x');
  model::TxnRequest txn;
  for (auto [sizes, ops] : {std::pair(&success, &txn.success), std::pair(&failure, &txn.failure)}) {
    for (size_t size : *sizes) {
      model::PutRequest put;
      put.key = "k";
      put.value = std::string_view(value).substr(0, size);
      ops->emplace_back(put);
    }
  }
  return txn;
}

// etcd: storage/quota.go. What costs nothing passes a full store.
TEST(SpaceCost, IsEtcds) {
  EXPECT_EQ(space_cost(put_command("key", "value")), 256 + 8);
  EXPECT_EQ(space_cost(command_of(model::LeaseGrantRequest{10, 1})), 64);
  EXPECT_EQ(space_cost(command_of(txn_of({10, 20}, {1000}))), 256 + 1 + 1000);
  EXPECT_EQ(space_cost(command_of(txn_of({10, 20}, {}))), 2 * 257 + 30);
  model::TxnRequest outer = txn_of({5}, {});
  outer.success.emplace_back(std::make_unique<model::TxnRequest>(txn_of({}, {7})));
  EXPECT_EQ(space_cost(command_of(std::move(outer))), 2 * 257 + 12);
  model::TxnRequest removal;
  removal.success.emplace_back(model::DeleteRangeRequest{"a", "b", false});
  EXPECT_EQ(space_cost(command_of(std::move(removal))), 0);
  EXPECT_EQ(space_cost(command_of(model::DeleteRangeRequest{"a", "", false})), 0);
  EXPECT_EQ(space_cost(command_of(model::CompactionRequest{1, false})), 0);
  EXPECT_EQ(space_cost(command_of(model::LeaseRevokeRequest{1})), 0);
}

// A quota was refused at start, though nearly every written-down configuration has one.
class QuotaTest : public ::testing::Test {
 protected:
  static StoreOptions options() {
    StoreOptions out = plain_options();
    out.quota_bytes = kQuota;
    return out;
  }
  void SetUp() override { harness_.start(); }

  // Writes new versions of one key until one is refused; returns how many were taken.
  int fill(size_t value_bytes) {
    for (int i = 0; i < 10'000; ++i) {
      const Error error = harness_.put("k", std::string(value_bytes, 'x')).error;
      if (error == Error::kNone) continue;
      EXPECT_EQ(error, Error::kNoSpace);
      return i;
    }
    ADD_FAILURE() << "no quota";
    return 0;
  }
  bool raised() { return !harness_.store().status().alarms.empty(); }
  Error compact(bool physical = true) {
    const Revision current = harness_.store().published_revision();
    return harness_.propose(command_of(model::CompactionRequest{current, physical})).get().error;
  }
  Error disarm() {
    model::AlarmRequest off{model::AlarmAction::kDeactivate, MemberId(1),
                            model::AlarmType::kNoSpace};
    return harness_.propose(command_of(off)).get().error;
  }
  int64_t size() { return harness_.store().status().db_size; }
  // Time for the store to look at the room.
  void pass() {
    for (int i = 0; i < 3; ++i) {
      harness_.clock.advance(seconds(1));
      harness_.turn();
    }
  }

  os::SystemThreads threads_;
  memory::MemoryLog log_{{}, threads_};
  Harness harness_{log_, options()};
};

TEST_F(QuotaTest, RefusesWhatWouldExceedItAndRaisesTheAlarm) {
  const int taken = fill(10'000);
  EXPECT_NEAR(taken, kQuota / 10'030.0, 2) << "rows of a little more than their value";
  EXPECT_TRUE(raised()) << "by the time that the refusal is told";
  EXPECT_LT(size(), kQuota);
  EXPECT_EQ(harness_.put("small", "x").error, Error::kNoSpace) << "the alarm refuses everything";
  EXPECT_EQ(harness_.propose(command_of(model::LeaseGrantRequest{10, 5})).get().error,
            Error::kNoSpace);
  EXPECT_EQ(harness_.propose(command_of(txn_of({}, {1}))).get().error, Error::kNoSpace);
  EXPECT_EQ(harness_.value("k").size(), 10'000u);
  EXPECT_EQ(harness_.propose(command_of(model::DeleteRangeRequest{"k", "", false})).get().error,
            Error::kNone);
  pass();
  EXPECT_TRUE(raised()) << "nothing was removed yet";
}

// After a compaction a store had room, but refused writes until somebody disarmed it by hand.
TEST_F(QuotaTest, TheAlarmGoesOnceThereIsRoom) {
  fill(10'000);
  EXPECT_EQ(compact(), Error::kNone);
  EXPECT_EQ(harness_.put("k", "x").error, Error::kNone) << "the write clears the alarm";
  Harness::eventually([&] { return !raised(); });
  fill(10'000);
  EXPECT_EQ(compact(false), Error::kNone);
  harness_.turn();  // defragments
  EXPECT_LT(size(), 32 << 10);
  EXPECT_EQ(harness_.put("k", "x").error, Error::kNone);
  EXPECT_EQ(disarm(), Error::kNone) << "also when nothing is raised";
}

TEST_F(QuotaTest, WithoutWritesTheAlarmWaitsTenSecondsToBeDisarmed) {
  fill(10'000);
  EXPECT_EQ(compact(), Error::kNone);
  pass();
  EXPECT_TRUE(raised());
  harness_.clock.advance(seconds(7));
  pass();
  Harness::eventually([&] { return !raised(); });
}

// One large request must not let the alarm go up and down as often as it is tried.
TEST_F(QuotaTest, TheAlarmStaysUntilSomethingWasRemoved) {
  const std::string half(kQuota / 2, 'x');
  EXPECT_EQ(harness_.put("a", half).error, Error::kNone);
  EXPECT_EQ(harness_.put("b", half).error, Error::kNoSpace);
  pass();
  EXPECT_TRUE(raised());
  EXPECT_EQ(disarm(), Error::kNone);
  EXPECT_EQ(harness_.put("b", "x").error, Error::kNone);
  EXPECT_EQ(harness_.put("b", half).error, Error::kNoSpace);
  EXPECT_EQ(harness_.put("c", "x").error, Error::kNoSpace);
  EXPECT_EQ(harness_.propose(command_of(model::DeleteRangeRequest{"a", "", false})).get().error,
            Error::kNone);
  EXPECT_EQ(compact(), Error::kNone);
  EXPECT_EQ(harness_.put("b", half).error, Error::kNone);
}

TEST_F(QuotaTest, AnAlarmThatAClientRaisedStays) {
  model::AlarmRequest on{model::AlarmAction::kActivate, MemberId(1), model::AlarmType::kNoSpace};
  harness_.propose(command_of(on)).get();
  EXPECT_EQ(harness_.put("k", "x").error, Error::kNoSpace);
  EXPECT_EQ(compact(), Error::kNone);
  pass();
  EXPECT_TRUE(raised());
}

TEST_F(QuotaTest, AClientTakesOverAnAlarmThatIsAboutToEnd) {
  fill(10'000);
  EXPECT_EQ(compact(), Error::kNone);
  pass();
  model::Command freeze = command_of(
      model::AlarmRequest{model::AlarmAction::kActivate, MemberId(1), model::AlarmType::kNoSpace});
  freeze.caller.user = "operator";
  EXPECT_EQ(harness_.propose(std::move(freeze)).get().error, Error::kNone);
  EXPECT_EQ(harness_.put("k", "x").error, Error::kNoSpace);
  harness_.clock.advance(seconds(10));
  pass();
  EXPECT_EQ(harness_.put("k", "x").error, Error::kNoSpace);
  EXPECT_EQ(disarm(), Error::kNone);
  EXPECT_EQ(harness_.put("k", "x").error, Error::kNone);
}

// The rows of a compaction were still there when a defragmentation had been answered, so that jobs
// which compact, defragment and look at the size saw no difference.
TEST_F(QuotaTest, ADefragmentationWaitsForTheRemoval) {
  for (int i = 0; i < 500; ++i) harness_.put("k", std::string(1'000, 'x'));
  EXPECT_GT(size(), 500'000);
  EXPECT_EQ(compact(false), Error::kNone);
  harness_.turn();
  EXPECT_LT(size(), 32 << 10);
  const model::StoreStatus status = harness_.store().status();
  EXPECT_LE(status.db_size_in_use, status.db_size);
}

struct SnapshotReceiver final : model::SnapshotReceiver {
  void begin(uint64_t) override {}
  Room wait(base::Duration) override { return Room::kFree; }
  void take(std::string_view) override {}
  void end(Error error) override { ended.done()(error); }
  Awaited<Error> ended;
};

// A snapshot that is being read keeps the rows, and a defragmentation is not to wait for ever.
TEST(Defragmentation, GivesUpOnRowsThatAreHeld) {
  os::SystemThreads threads;
  memory::MemoryLog log({}, threads);
  StoreOptions options = plain_options();
  std::atomic<bool> release{false}, held{false};
  options.write_snapshot = [&](const backends::CheckpointSource&, backends::CheckpointTaker&) {
    held = true;
    while (!release) std::this_thread::sleep_for(std::chrono::milliseconds(1));
    return absl::OkStatus();
  };
  Harness harness(log, options);
  harness.start();
  const Revision last = harness.fill(100, "v");
  auto receiver = std::make_shared<SnapshotReceiver>();
  harness.store().snapshot(receiver);
  Harness::eventually([&] { return held.load(); });
  EXPECT_EQ(harness.propose(command_of(model::CompactionRequest{last, false})).get().error,
            Error::kNone);
  Awaited<Error> answer;
  harness.store().defragment(answer.done());
  EXPECT_FALSE(answer.ready());
  EXPECT_EQ(harness.put("k", "v").error, Error::kNone);
  harness.clock.advance(std::chrono::minutes(2));
  EXPECT_EQ(answer.get(), Error::kTimeout);
  release = true;
  receiver->ended.get();
}

}  // namespace
}  // namespace keelson::store
