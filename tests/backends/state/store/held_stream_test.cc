// Streams of a range wait where the log cannot serve them; their clients do not ask again.
#include <gtest/gtest.h>

#include <thread>

#include "tests/backends/state/store/harness.h"
#include "tests/support/hostile_log.h"
#include "tests/support/status.h"

namespace keelson::store {
namespace {

using model::Error;
using std::chrono::milliseconds;
using CursorReply = model::Store::CursorReply;

class HeldStreamTest : public ::testing::Test {
 protected:
  HeldStreamTest() : log_({.seed = 1}), harness_(log_) {}
  void SetUp() override {
    ASSERT_OK(harness_.running->start());
    Harness::eventually([&] {
      log_.settle();
      return harness_.running->wait_ready(milliseconds(1));
    });
    auto put = harness_.propose(put_command("k", "v"));
    log_.commit_queue();
    ASSERT_EQ(put.get().error, Error::kNone);
  }
  Awaited<CursorReply> open() {
    model::RangeRequest request;
    request.key = "k";
    request.range_end = "l";
    Awaited<CursorReply> opened;
    harness_.store().range_stream(request, opened.done());
    return opened;
  }
  // Fails what waits for a barrier, as a log without a leader does.
  void fail_barriers() {
    const int before = log_.counts().failed_barriers;
    Harness::eventually([&] {
      log_.fail_barriers();
      return log_.counts().failed_barriers > before;
    });
  }

  tests::HostileLog log_;
  Harness harness_;
};

// In a cluster, that thread also sends the heartbeats.
TEST_F(HeldStreamTest, ARangeDoesNotRunOnTheThreadThatAnswersItsBarrier) {
  model::RangeRequest request;
  request.key = "k";
  request.range_end = "l";
  Awaited<std::thread::id> reader;
  harness_.store().range(request, [done = reader.done()](const model::Reply& reply) mutable {
    EXPECT_EQ(reply.error, Error::kNone);
    std::move(done)(std::this_thread::get_id());
  });
  log_.pass_barriers();
  EXPECT_NE(reader.get(), std::this_thread::get_id());
}

// kube-apiserver lists through RangeStream, and answers 500 when one ends with Unavailable: a
// moment without a leader failed every list that was asked for in it.
TEST_F(HeldStreamTest, GoesOnWhenThereIsALeaderAgain) {
  log_.lose_leadership();
  Awaited<CursorReply> opened = open();
  fail_barriers();
  harness_.clock.advance(milliseconds(6000));
  EXPECT_FALSE(opened.ready());
  log_.regain_leadership();
  Harness::eventually([&] {
    log_.settle();
    return opened.ready();
  });
  CursorReply reply = opened.get();
  ASSERT_EQ(reply.error, Error::kNone);
  model::RangeCursor::Chunk chunk = reply.cursor->next(10, 1000);
  EXPECT_EQ(chunk.keys, 1u);
  EXPECT_TRUE(chunk.last);
  EXPECT_EQ(chunk.count, 1);
  EXPECT_EQ(chunk.revision, harness_.store().published_revision());
}

TEST_F(HeldStreamTest, FailsAfterTheTimeOfARequest) {
  log_.lose_leadership();
  Awaited<CursorReply> opened = open();
  fail_barriers();
  harness_.clock.advance(milliseconds(6900));
  EXPECT_FALSE(opened.ready());
  harness_.clock.advance(milliseconds(700));  // past the next tick
  EXPECT_EQ(opened.get().error, Error::kTimeout);
}

// The leader is there, but the barrier failed with the term before.
TEST_F(HeldStreamTest, ABarrierThatFailedIsAskedForAgain) {
  Awaited<CursorReply> opened = open();
  fail_barriers();
  EXPECT_FALSE(opened.ready());
  harness_.clock.advance(milliseconds(600));
  Harness::eventually([&] {
    log_.settle();
    return opened.ready();
  });
  EXPECT_EQ(opened.get().error, Error::kNone);
}

TEST_F(HeldStreamTest, EndsWithTheStore) {
  log_.lose_leadership();
  Awaited<CursorReply> opened = open();
  fail_barriers();
  harness_.running->stop();
  EXPECT_EQ(opened.get().error, Error::kStopped);
}

}  // namespace
}  // namespace keelson::store
