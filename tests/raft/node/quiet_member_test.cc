// The wake-ups that a member does without, and those that it must keep.
#include <gtest/gtest.h>

#include <chrono>
#include <memory>

#include "api/base/random.h"
#include "raft/core/quiet.h"
#include "raft/node/node.h"
#include "tests/raft/node/slow_application.h"
#include "tests/support/manual_clock.h"

namespace keelson::node {
namespace {

using std::chrono::milliseconds;
using Type = core::MessageType;

// Member 1 of three.
struct Member {
  Member() {
    options.raft.self = MemberId(1);
    options.raft.pre_vote = false;
    core::ConfState members;
    members.voters = {1, 2, 3};
    core::RestoredState restored;
    restored.members = core::Members(members);
    node = std::make_unique<Node>(
        options, restored, NodeDependencies{application, application, nullptr, clock, random});
  }
  void receive(Type type, uint64_t from) {
    Inputs inputs;
    core::Message& message = inputs.messages.emplace_back(core::make_message(type, MemberId(1)));
    message.from = MemberId(from);
    message.term = Term(1);
    if (type == Type::kAppendResponse) message.index = node->raft().log().last().index;
    node->process(inputs);
  }
  void wake_at(base::MonotonicTime time) {
    clock.advance(time - clock.now());
    Inputs none;
    node->process(none);
  }
  void lead() {
    node->campaign();
    for (const Type type : {Type::kVoteResponse, Type::kAppendResponse}) {
      for (const uint64_t from : {2, 3}) receive(type, from);
    }
  }

  NodeOptions options;
  SlowApplication application;
  tests::ManualClock clock;
  base::SeededRandom random{1};
  std::unique_ptr<Node> node;
};

struct Outcome {
  int wake_ups = 0;  // by the timer, while heartbeats came
  base::Duration campaigns_after{0};
};

// Twenty heartbeats arrive, each `phase` after a tick, and then no more.
Outcome lose_the_leader(base::Duration phase, decltype(&Node::next_tick) timer) {
  Member member;
  Node& node = *member.node;
  const base::MonotonicTime start = member.clock.now();
  Outcome outcome;
  for (int i = 0; i < 20; ++i) {
    const base::MonotonicTime arrival = start + i * member.options.tick + phase;
    for (; *(node.*timer)() <= arrival; ++outcome.wake_ups) member.wake_at(*(node.*timer)());
    member.clock.advance(arrival - member.clock.now());
    member.receive(Type::kHeartbeat, 2);
  }
  while (node.raft().role() == core::Role::kFollower) member.wake_at(*(node.*timer)());
  outcome.campaigns_after = member.clock.now() - start;
  return outcome;
}

TEST(QuietFollower, SleepsBetweenHeartbeatsAndStillCampaignsOnTime) {
  for (const base::Duration phase : {milliseconds(1), milliseconds(50), milliseconds(99)}) {
    const Outcome every_tick = lose_the_leader(phase, &Node::next_tick);
    const Outcome asleep = lose_the_leader(phase, &Node::next_wakeup);
    EXPECT_EQ(every_tick.wake_ups, 19);
    EXPECT_EQ(asleep.wake_ups, 0);
    EXPECT_EQ(asleep.campaigns_after, every_tick.campaigns_after);
  }
}

TEST(QuietFollower, WakesForEveryTickWithoutALeaderOrAHeartbeat) {
  Member member;
  member.wake_at(member.clock.now());
  EXPECT_EQ(member.node->next_wakeup(), member.node->next_tick());
  member.receive(Type::kHeartbeat, 2);
  ASSERT_NE(member.node->next_wakeup(), member.node->next_tick());
  member.wake_at(*member.node->next_wakeup());
  EXPECT_EQ(member.node->next_wakeup(), member.node->next_tick());
}

TEST(QuietLeader, NeedsOnlyTheAcknowledgementThatCommits) {
  Member member;
  member.lead();
  EXPECT_EQ(member.node->next_wakeup(), member.node->next_tick());
  EXPECT_TRUE(core::is_quiet_leader(member.node->raft()));
  Inputs inputs;
  inputs.proposals.push_back({0, core::EntryType::kNormal, "data"});
  member.node->process(inputs);
  EXPECT_FALSE(core::is_quiet_leader(member.node->raft()));
  member.receive(Type::kAppendResponse, 2);
  EXPECT_TRUE(core::is_quiet_leader(member.node->raft()));
}

TEST(QuietLeader, NeedsResponsesForAReadAProbeAndATransfer) {
  Member reads, probes, transfers;
  for (Member* member : {&reads, &probes, &transfers}) member->lead();
  Inputs inputs;
  inputs.reads.emplace_back([](std::optional<Index>) {});
  reads.node->process(inputs);
  probes.node->report_unreachable(MemberId(3));
  transfers.node->transfer_leadership(MemberId(2), [](TransferResult) {});
  for (Member* member : {&reads, &probes, &transfers})
    EXPECT_FALSE(core::is_quiet_leader(member->node->raft()));
}

TEST(QuietLeader, ItsInboxWakesForEverythingButAPositiveResponse) {
  int wake_ups = 0;
  Inbox inbox([&] { ++wake_ups; });
  const auto wakes = [&](Type type, Term term, bool reject) {
    core::Message message = core::make_message(type, MemberId(1));
    message.term = term;
    message.reject = reject;
    inbox.receive(std::move(message));
    return std::exchange(wake_ups, 0) > 0;
  };
  inbox.let_responses_wait(Term(5));
  EXPECT_FALSE(wakes(Type::kAppendResponse, Term(5), false));
  EXPECT_FALSE(wakes(Type::kHeartbeatResponse, Term(5), false));
  EXPECT_TRUE(wakes(Type::kAppendResponse, Term(5), true));
  EXPECT_TRUE(wakes(Type::kAppendResponse, Term(6), false));
  EXPECT_TRUE(wakes(Type::kReadIndex, Term(5), false));
  Inputs inputs;
  inbox.take(inputs);
  EXPECT_EQ(inputs.messages.size(), 5u);
  EXPECT_TRUE(wakes(Type::kAppendResponse, Term(5), false));
}

}  // namespace
}  // namespace keelson::node
