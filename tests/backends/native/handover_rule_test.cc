// When a leader hands over, and when it must not. handover_test.cc checks whole clusters.
#include "backends/native/replication/handover_rule.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <vector>

namespace keelson::native {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using FactsAt = std::function<LeaderFacts(uint64_t)>;

// The ticks at which a leader with the default timeouts hands over. Each time it is elected again.
std::vector<uint64_t> handovers(uint64_t ticks, const FactsAt& facts_at) {
  HandoverRule rule(10, 70);
  std::vector<uint64_t> out;
  for (uint64_t tick = 0; tick < ticks; ++tick) {
    LeaderFacts facts = facts_at(tick);
    facts.term = Term(1 + out.size());
    const HandoverDecision decision = rule.tick(facts);
    if (decision.begins == HandoverCause::kNone) continue;
    EXPECT_EQ(decision.action, HandoverAction::kTransfer) << decision.name;
    out.push_back(tick);
  }
  return out;
}

// One write of the leader lasts for ever. The others commit an entry on every tick.
LeaderFacts stalled(uint64_t tick, TrialResult trial) {
  const Index commit(tick + 2);
  return {.commit = commit,
          .last = commit.next(),
          .saving_since = base::MonotonicTime(),
          .voters = {{MemberId(2), commit, trial}, {MemberId(3), commit, trial}}};
}

LeaderFacts stalled_alone(uint64_t tick) {
  return stalled(tick, TrialResult::kWon);
}

TEST(HandoverRule, LeavesAStalledDiskWithGrowingPauses) {
  EXPECT_THAT(handovers(2000, stalled_alone), ElementsAre(70, 170, 370, 770, 1570));
}

TEST(HandoverRule, DoesNotPauseWhileClientsWait) {
  const auto facts = [](uint64_t tick) {
    LeaderFacts out = stalled_alone(tick);
    out.clients_wait = true;
    return out;
  };
  EXPECT_THAT(handovers(70, facts), ElementsAre(20, 41, 62));
}

TEST(HandoverRule, LeavesAStalledDiskThatKeepsTheOthersFromCommitting) {
  EXPECT_THAT(handovers(70, [](uint64_t) { return stalled_alone(0); }), ElementsAre(20, 41, 62));
}

// The followers could not reach each other, so the cluster was left without a leader.
TEST(HandoverRule, StaysWhileNobodyWinsATrial) {
  const auto facts = [](uint64_t tick) {
    LeaderFacts out = stalled(tick, TrialResult::kLost);
    out.clients_wait = true;
    return out;
  };
  EXPECT_THAT(handovers(2000, facts), IsEmpty());
}

TEST(HandoverRule, ATrialOfLongAgoIsNoEvidence) {
  const auto facts = [](uint64_t tick) {
    return stalled(tick, tick < 50 || tick == 300 ? TrialResult::kWon : TrialResult::kNone);
  };
  EXPECT_THAT(handovers(2000, facts), ElementsAre(300));
}

TEST(HandoverRule, KeepsASlowDisk) {
  const auto facts = [](uint64_t tick) {
    LeaderFacts out = stalled_alone(tick);
    out.saving_since = base::MonotonicTime{std::chrono::seconds(tick / 50)};
    return out;
  };
  EXPECT_THAT(handovers(2000, facts), IsEmpty());
}

TEST(HandoverRule, StaysInAStallOfAllDisksThatTheOthersLeaveFirst) {
  const auto facts = [](uint64_t tick) {
    LeaderFacts out = tick < 600 ? stalled(0, TrialResult::kLost) : stalled_alone(tick);
    out.clients_wait = true;
    return out;
  };
  EXPECT_THAT(handovers(615, facts), IsEmpty());
}

TEST(HandoverRule, AsksSlowDisksForFewTrials) {
  HandoverRule rule(10, 70);
  int asking = 0;
  for (uint64_t tick = 0; tick < 100; ++tick) {
    const TrialResult trial = tick == 20 ? TrialResult::kWonSlowly : TrialResult::kNone;
    asking += rule.tick(stalled(tick, trial)).action == HandoverAction::kAskForTrials ? 1 : 0;
  }
  EXPECT_EQ(asking, 15);
}

TEST(HandoverRule, RisksASlowElectionOnlyOnceWritesHaveStopped) {
  const auto facts = [](uint64_t tick) {
    LeaderFacts out = stalled(tick / 30, TrialResult::kWonSlowly);
    out.clients_wait = tick >= 500;
    return out;
  };
  EXPECT_THAT(handovers(510, facts), ElementsAre(500));
}

TEST(HandoverRule, ServesAgainSoonAfterASuccessorHasFailedToCampaign) {
  HandoverRule rule(10, 70);
  LeaderFacts facts = stalled_alone(0);
  while (rule.tick(facts).begins == HandoverCause::kNone) {
  }
  // It may take long to catch up, but not to campaign.
  for (int tick = 0; tick < 30; ++tick)
    ASSERT_EQ(rule.tick(facts).action, HandoverAction::kTransfer);
  for (VoterFacts& voter : facts.voters) voter.match = facts.last;
  int ticks = 0;
  while (rule.tick(facts).action == HandoverAction::kTransfer) ++ticks;
  EXPECT_EQ(ticks, 20);
}

TEST(HandoverRule, LeavesALinkOnlyIfItStaysDownAndTheSuccessorWins) {
  const auto up_every = [](uint64_t period, TrialResult trial) {
    return [=](uint64_t tick) {
      LeaderFacts out = stalled(tick, trial);
      out.saving_since.reset();
      out.better_connected = MemberId(tick % period == 0 ? 0 : 2);
      return out;
    };
  };
  EXPECT_THAT(handovers(500, up_every(1000, TrialResult::kWon)), ElementsAre(101, 202, 402));
  EXPECT_THAT(handovers(2000, up_every(90, TrialResult::kWon)), IsEmpty());
  EXPECT_THAT(handovers(2000, up_every(9000, TrialResult::kLost)), IsEmpty());
}

}  // namespace
}  // namespace keelson::native
