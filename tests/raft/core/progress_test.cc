// What a leader sends to one member, and when.

#include "raft/core/progress.h"

#include <gtest/gtest.h>

namespace keelson::core {
namespace {

using State = Progress::State;
constexpr Index kLast{10}, kCommit{8};

// Of a member that has everything up to 5.
Progress replicating(InFlightLimits limits = {}) {
  Progress peer(Index(6), limits);
  peer.sent_append(kLast, 0, kCommit);
  peer.maybe_update(Index(5), Index(1));
  return peer;
}

TEST(Progress, ProbesWithOneAppendAtATime) {
  Progress peer(Index(9), {});
  EXPECT_TRUE(peer.should_send_append(kLast, kCommit));
  peer.sent_append(kLast, 4, kCommit);
  EXPECT_FALSE(peer.should_send_append(kLast, kCommit));
  EXPECT_EQ(peer.next(), Index(9)) << "the answer says where to go on";
  EXPECT_TRUE(peer.maybe_decrement(Index(8), Index(3)));
  EXPECT_EQ(peer.next(), Index(4));
  peer.sent_append(kLast, 4, kCommit);
  EXPECT_FALSE(peer.maybe_decrement(Index(8), Index(2))) << "of the probe before";
  EXPECT_FALSE(peer.should_send_append(kLast, kCommit));
  peer.on_heartbeat_response();
  EXPECT_FALSE(peer.should_send_append(kLast, kCommit)) << "it may still be under way";
  peer.tick();
  peer.on_heartbeat_response();
  EXPECT_TRUE(peer.should_send_append(kLast, kCommit)) << "the append may be lost";
}

TEST(Progress, GoesBackByOneAtLeast) {
  Progress peer(Index(9), {});
  peer.sent_append(kLast, 4, kCommit);
  EXPECT_TRUE(peer.maybe_decrement(Index(8), Index(UINT64_MAX - 1)));
  EXPECT_EQ(peer.next(), Index(8));
}

TEST(Progress, RunsAheadOfAnswersUpToALimit) {
  Progress peer = replicating({.messages = 2, .bytes = 100});
  EXPECT_EQ(peer.state(), State::kReplicate);
  peer.sent_append(Index(6), 1, kCommit);
  EXPECT_EQ(peer.next(), Index(7));
  EXPECT_TRUE(peer.should_send_append(kLast, kCommit));
  peer.sent_append(Index(7), 1, kCommit);
  EXPECT_FALSE(peer.should_send_append(kLast, kCommit)) << "two are under way";
  EXPECT_TRUE(peer.maybe_update(Index(6), Index(1)));
  EXPECT_TRUE(peer.should_send_append(kLast, kCommit));
  peer.sent_append(Index(8), 100, kCommit);
  EXPECT_FALSE(peer.can_send_entries()) << "101 bytes are";
  EXPECT_FALSE(peer.maybe_update(Index(6), Index(1))) << "old news";
}

TEST(Progress, TellsOfCommitsOnceAndAsksWhenAnswersLack) {
  Progress peer = replicating();
  peer.sent_append(kLast, 1, kCommit);
  EXPECT_FALSE(peer.should_send_append(kLast, kCommit));
  EXPECT_TRUE(peer.should_send_append(kLast, Index(9)));
  peer.sent_append(kLast, 0, Index(9));
  EXPECT_FALSE(peer.should_send_append(kLast, Index(9)));
  peer.tick();
  peer.on_heartbeat_response();
  EXPECT_TRUE(peer.should_send_append(kLast, Index(9)));
  EXPECT_TRUE(peer.maybe_update(kLast, Index(1)));
  peer.sent_append(kLast, 0, Index(9));
  peer.tick();
  peer.on_heartbeat_response();
  EXPECT_FALSE(peer.should_send_append(kLast, Index(9))) << "it has everything";
}

TEST(Progress, ProbesAgainAfterALoss) {
  Progress peer = replicating();
  peer.sent_append(kLast, 1, kCommit);
  peer.report_unreachable();
  EXPECT_EQ(peer.state(), State::kProbe);
  EXPECT_EQ(peer.next(), Index(6));
  peer = replicating();
  peer.sent_append(kLast, 1, kCommit);
  EXPECT_FALSE(peer.maybe_decrement(Index(5), Index(2))) << "it has that";
  EXPECT_TRUE(peer.maybe_decrement(Index(9), Index(5)));
  EXPECT_EQ(peer.next(), Index(6));
}

TEST(Progress, SendsNothingBesideASnapshot) {
  Progress peer = replicating();
  peer.become_snapshot();
  peer.on_heartbeat_response();
  EXPECT_FALSE(peer.should_send_append(kLast, kCommit));
  peer.report_snapshot(Index());
  EXPECT_EQ(peer.next(), Index(6)) << "it failed";
  EXPECT_FALSE(peer.should_send_append(kLast, kCommit)) << "not before the member is heard";

  peer.become_snapshot();
  peer.report_snapshot(Index(9));
  EXPECT_EQ(peer.next(), Index(10));
  EXPECT_TRUE(peer.maybe_update(Index(9), Index(10)));
  EXPECT_EQ(peer.state(), State::kReplicate);

  peer.become_snapshot();
  EXPECT_TRUE(peer.maybe_update(Index(10), Index(11))) << "it came into reach by itself";
  EXPECT_EQ(peer.state(), State::kReplicate);
}

}  // namespace
}  // namespace keelson::core
