// Snapshots while everything goes on, and what one that is read slowly may hold back.
#include <gtest/gtest.h>

#include <algorithm>
#include <future>

#include "backends/memory/memory_log.h"
#include "backends/native/database/checkpoint_file.h"
#include "tests/backends/state/store/harness.h"

namespace keelson::store {
namespace {

using model::Error;
using std::chrono::milliseconds;
using std::chrono::minutes;

// Reads as many bytes as the test allows.
class Receiver final : public model::SnapshotReceiver {
 public:
  void begin(uint64_t size) override { announced = size; }
  Room wait(base::Duration limit) override {
    std::unique_lock lock(mutex_);
    full_ = taken_ >= allowed_;
    ++polls_;
    changed_.notify_all();
    changed_.wait_for(lock, limit, [&] { return taken_ < allowed_; });
    return taken_ < allowed_ ? Room::kFree : Room::kFull;
  }
  void take(std::string_view more) override {
    std::scoped_lock lock(mutex_);
    taken_ += more.size();
    changed_.notify_all();
  }
  void end(Error error) override {
    end_.done()(error);
    std::scoped_lock lock(mutex_);
    changed_.notify_all();
  }

  void allow(uint64_t more) {
    std::scoped_lock lock(mutex_);
    allowed_ += more;
    full_ = false;
    changed_.notify_all();
  }
  uint64_t taken() const {
    std::scoped_lock lock(mutex_);
    return taken_;
  }
  // Until all that is allowed was taken and more is offered, or the snapshot has ended.
  void settle() {
    std::unique_lock lock(mutex_);
    EXPECT_TRUE(
        changed_.wait_for(lock, std::chrono::seconds(10), [&] { return full_ || ended(); }));
  }
  // Until the snapshot has checked afresh whether it must end. It checks between two calls of
  // wait(), and the check that is under way may have seen an older state.
  void await_check() {
    std::unique_lock lock(mutex_);
    const uint64_t until = polls_ + 2;
    EXPECT_TRUE(changed_.wait_for(lock, std::chrono::seconds(10),
                                  [&] { return polls_ >= until || ended(); }));
  }
  bool ended() const { return end_.ready(); }
  Error error() { return end_.get(); }

  std::atomic<uint64_t> announced{0};

 private:
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  uint64_t allowed_ = 0, taken_ = 0, polls_ = 0;
  bool full_ = false;  // the snapshot has seen that it may not go on
  Awaited<Error> end_;
};

class Bytes final : public backends::CheckpointTaker {
 public:
  bool wanted() override { return true; }
  void begin(uint64_t) override {}
  bool take(std::string_view more) override {
    bytes += more;
    return true;
  }
  std::string bytes;
};

class SnapshotTest : public ::testing::Test {
 protected:
  // The file is so many zeros.
  static StoreOptions giving(uint64_t size) {
    StoreOptions options = plain_options();
    options.write_snapshot = [size](const auto&, backends::CheckpointTaker& taker) {
      taker.begin(size);
      taker.take(std::string(size, '\0'));
      return absl::OkStatus();
    };
    return options;
  }

  os::SystemThreads threads_;
  memory::MemoryLog log_{{}, threads_};
  std::shared_ptr<Receiver> receiver_ = std::make_shared<Receiver>();
};

// A snapshot is measured first and made while it is sent: both must see the same rows, whatever
// commands do meanwhile.
TEST_F(SnapshotTest, TheStateIsTheSameAtASecondLook) {
  std::promise<void> looked, changed;
  StoreOptions options = plain_options();
  Bytes first, second;
  options.write_snapshot = [&](const backends::CheckpointSource& source, auto&) {
    absl::Status written = native::give_checkpoint(source, first);
    looked.set_value();
    changed.get_future().wait();
    written.Update(native::give_checkpoint(source, second));
    return written;
  };
  Harness harness(log_, options);
  harness.start();
  auto run = [&](auto request) {
    EXPECT_EQ(harness.propose(command_of(std::move(request))).get().error, Error::kNone);
  };
  for (LeaseId id : {7, 8, 9}) run(model::LeaseGrantRequest{100, id});
  for (int i = 0; i < 3000; ++i) harness.put("k" + std::to_string(i % 1000), "v", i % 2 ? 7 : 8);
  harness.store().snapshot(receiver_);
  looked.get_future().wait();
  run(model::LeaseGrantRequest{100, 6});
  run(model::LeaseRevokeRequest{.id = 7});
  run(model::LeaseCheckpointRequest{{{8, 30}}});
  run(model::AlarmRequest{model::AlarmAction::kActivate, MemberId(1), model::AlarmType::kNoSpace});
  run(model::MemberAttrSetRequest{MemberId(1), "another", {"http://a:1"}});
  run(model::ClusterVersionSetRequest{"3.7.0"});
  // A physical compaction is answered only after removal has run.
  run(model::CompactionRequest{harness.store().published_revision(), true});
  run(model::DeleteRangeRequest{"k", "l", false});
  changed.set_value();
  EXPECT_EQ(receiver_->error(), Error::kNone);
  EXPECT_GT(first.bytes.size(), 100'000u);
  EXPECT_TRUE(first.bytes == second.bytes);
}

TEST_F(SnapshotTest, AReceiverThatDoesNotReadIsGivenUp) {
  Harness harness(log_, giving(10 << 20));
  harness.start();
  harness.store().snapshot(receiver_);
  receiver_->allow(2 << 20);
  receiver_->settle();
  harness.clock.advance(minutes(5));
  receiver_->await_check();
  EXPECT_FALSE(receiver_->ended());
  harness.clock.advance(milliseconds(1));
  EXPECT_EQ(receiver_->error(), Error::kSnapshotNotRead);
}

TEST_F(SnapshotTest, OneThatReadsSlowlyGetsAllOfIt) {
  Harness harness(log_, giving(10 << 20));
  harness.start();
  harness.store().snapshot(receiver_);
  for (int i = 0; i < 10; ++i) {
    receiver_->allow(1 << 20);
    receiver_->settle();
    harness.clock.advance(minutes(4));
  }
  EXPECT_EQ(receiver_->error(), Error::kNone);
  EXPECT_EQ(receiver_->taken(), receiver_->announced);
}

// What compaction cannot remove for it must not fill the memory, which ends in refused writes.
TEST_F(SnapshotTest, ItEndsBeforeMemoryIsFull) {
  StoreOptions options = giving(10 << 20);
  options.memory_limit_bytes = 32 << 20;
  Harness harness(log_, options);
  harness.start();
  harness.store().snapshot(receiver_);
  receiver_->allow(1);
  receiver_->settle();
  const Revision last = harness.fill(200, std::string(100'000, 'v'));
  receiver_->await_check();
  EXPECT_FALSE(receiver_->ended()) << "there is nothing to remove yet";
  EXPECT_EQ(harness.propose(command_of(model::CompactionRequest{last, false})).get().error,
            Error::kNone);
  EXPECT_EQ(receiver_->error(), Error::kSnapshotInTheWay);
}

TEST_F(SnapshotTest, ItEndsBeforeTheQuotaIsFullAndOnlyThen) {
  StoreOptions options = giving(10 << 20);
  options.quota_bytes = 10'000'000;
  Harness harness(log_, options);
  harness.start();
  harness.store().snapshot(receiver_);
  receiver_->allow(1);
  receiver_->settle();
  const Revision last = harness.fill(85, std::string(100'000, 'v'));
  EXPECT_EQ(harness.propose(command_of(model::CompactionRequest{last, false})).get().error,
            Error::kNone);
  receiver_->await_check();
  EXPECT_FALSE(receiver_->ended());
  harness.fill(10, std::string(100'000, 'v'));
  EXPECT_EQ(receiver_->error(), Error::kSnapshotHoldsSpace);
}

// A client may read for hours, and others ask for nothing but that the rows are gone for them.
TEST_F(SnapshotTest, APhysicalCompactionDoesNotWaitForIt) {
  Harness harness(log_, giving(10 << 20));
  harness.start();
  harness.store().snapshot(receiver_);
  receiver_->allow(1);
  receiver_->settle();
  const Revision last = harness.fill(100, "v");
  EXPECT_EQ(harness.propose(command_of(model::CompactionRequest{last, true})).get().error,
            Error::kNone);
  EXPECT_FALSE(receiver_->ended());
}

TEST_F(SnapshotTest, TheEndOfTheStoreEndsIt) {
  Harness harness(log_, giving(10 << 20));
  harness.start();
  harness.store().snapshot(receiver_);
  receiver_->allow(1);
  receiver_->settle();
  harness.running->stop();
  EXPECT_EQ(receiver_->error(), Error::kStopped);
  auto late = std::make_shared<Receiver>();
  harness.store().snapshot(late);
  EXPECT_EQ(late->error(), Error::kStopped);
}

}  // namespace
}  // namespace keelson::store
