// What compaction has to remove against everything that pins rows.
#include <gtest/gtest.h>

#include <atomic>
#include <thread>

#include "backends/memory/memory_log.h"
#include "tests/backends/state/store/harness.h"

namespace keelson::store {
namespace {

using model::Error;
using std::chrono::milliseconds;

// Saves checkpoints back to back, as a log under much load does, from start_saving() on.
class SavingLog final : public backends::Log {
 public:
  explicit SavingLog(base::Threads& threads) : log_({}, threads) {}
  bool sole_writer() const override { return true; }
  absl::Status start(backends::LogListener& listener) override {
    listener_ = &listener;
    const absl::Status started = log_.start(listener);
    if (after_recovery) after_recovery();
    return started;
  }
  backends::Identity identity() const override { return log_.identity(); }
  void append(std::vector<backends::Proposal> proposals) override {
    log_.append(std::move(proposals));
  }
  void read_barrier(base::Done<backends::BarrierReply> done) override {
    log_.read_barrier(std::move(done));
  }
  void on_applied(Index index) override { log_.on_applied(index); }
  backends::LogStatus status() override { return log_.status(); }
  void stop() override {
    ending_ = true;
    if (saver_.joinable()) saver_.join();
    log_.stop();
  }

  std::function<void()> after_recovery;

  void start_saving(tests::ManualClock& clock) {
    saver_ = std::thread([this, &clock] {
      while (!ending_) {
        std::unique_ptr<backends::CheckpointSource> source = listener_->checkpoint();
        if (source != nullptr) ++saved_;
        std::this_thread::sleep_for(milliseconds(1));
        clock.advance(milliseconds(source != nullptr ? 5 : 1));
      }
    });
  }
  int saved() const { return saved_; }
  // Pins the rows for as long as it lives.
  std::unique_ptr<backends::CheckpointSource> pin() { return listener_->checkpoint(); }

 private:
  memory::MemoryLog log_;
  backends::LogListener* listener_ = nullptr;
  std::thread saver_;
  std::atomic<bool> ending_{false};
  std::atomic<int> saved_{0};
};

// The initial corruption check asks then, and would give up on a large store if it had to wait.
TEST(Hashes, AreComputedInlineWhileTheLogStarts) {
  os::SystemThreads threads;
  tests::ManualClock clock;
  tests::QuietLogger logger;
  base::Registry metrics;
  SavingLog log(threads);
  const auto running = make_store({}, {log, clock, threads, logger, metrics});
  Awaited<std::thread::id> thread;
  log.after_recovery = [&] {
    running->store().hash_kv(
        0, [&](const model::HashReply&) { thread.done()(std::this_thread::get_id()); });
  };
  ASSERT_OK(running->start());
  EXPECT_EQ(thread.get(), std::this_thread::get_id());
}

class RemovalTest : public ::testing::Test {
 protected:
  // Returns the revision to compact.
  Revision fill() {
    harness_.start();
    return harness_.fill(5'000, "v");
  }
  Error compact(Revision revision) {
    return harness_.propose(command_of(model::CompactionRequest{revision, true})).get().error;
  }

  os::SystemThreads threads_;
  SavingLog log_{threads_};
  Harness harness_{log_};
};

// The hash of a compaction, before which nothing is removed, waited behind all the hashes that
// clients had asked for.
TEST_F(RemovalTest, DoesNotWaitForAQueueOfHashes) {
  Revision last = fill();
  constexpr int kAsked = 10'000;
  std::atomic<int> open{kAsked}, refused{0};
  std::atomic<bool> compacted{false};
  for (int i = 0; i < kAsked; ++i) {
    harness_.store().hash_kv(last, [&](model::HashReply reply) {
      if (reply.error == Error::kRequestTooManyRequests)
        ++refused;
      else if (!compacted)
        std::this_thread::sleep_for(milliseconds(5));  // on the thread that computes them
      --open;
    });
  }
  EXPECT_GT(refused, 0) << "nor do they take all memory";
  EXPECT_EQ(compact(last), Error::kNone);
  EXPECT_GT(open, 0);
  compacted = true;
  Harness::eventually([&] { return open == 0; });
}

// A log that had to save again as soon as it had saved left no moment to remove anything.
TEST_F(RemovalTest, HasItsTurnBetweenCheckpoints) {
  Revision last = fill();
  log_.start_saving(harness_.clock);
  Harness::eventually([&] { return log_.saved() > 2; });
  EXPECT_EQ(compact(last), Error::kNone);
  int before = log_.saved();
  Harness::eventually([&] { return log_.saved() > before + 2; });
}

// Rows stay pinned while a checkpoint is saved, so a compaction cannot finish before its end.
TEST_F(RemovalTest, ASecondPhysicalCompactionWaitsTooAndBothTellTheRevisionOfTheirEnd) {
  harness_.start();
  harness_.put("k", "1");
  const Revision compacted = harness_.put("k", "2").revision;
  std::unique_ptr<backends::CheckpointSource> pinned = log_.pin();
  auto first = harness_.propose(command_of(model::CompactionRequest{compacted, true}));
  auto second = harness_.propose(command_of(model::CompactionRequest{compacted, true}));
  auto future = harness_.propose(command_of(model::CompactionRequest{compacted + 9, true}));
  EXPECT_EQ(future.get().error, Error::kFutureRev);
  const Revision now = harness_.put("k", "3").revision;
  EXPECT_FALSE(first.ready());
  EXPECT_FALSE(second.ready());
  pinned.reset();
  model::Reply reply = first.get();
  EXPECT_EQ(reply.error, Error::kNone);
  EXPECT_EQ(reply.revision, now);
  EXPECT_EQ(second.get().error, Error::kCompacted);
}

}  // namespace
}  // namespace keelson::store
