// When a leader hands over, and when it must not.
#include "backends/native/replication/handover_rule.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <vector>

namespace keelson::native {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

// The ticks at which a leader with the default timeouts hands over.
std::vector<uint64_t> handovers(uint64_t ticks, const std::function<LeaderFacts(uint64_t)>& facts) {
  HandoverRule rule(10, 70);
  std::vector<uint64_t> out;
  for (uint64_t tick = 0; tick < ticks; ++tick) {
    if (rule.tick(facts(tick)) > HandoverRule::Cause::kUnproven) out.push_back(tick);
  }
  return out;
}

// The others commit an entry on every tick.
LeaderFacts stalled_alone(uint64_t tick) {
  return {Index(1), Index(tick + 2), Index(tick + 3), base::MonotonicTime()};
}

TEST(HandoverRule, LeavesAStalledDiskWithGrowingPauses) {
  EXPECT_THAT(handovers(2000, stalled_alone), ElementsAre(70, 170, 370, 770, 1570));
}

TEST(HandoverRule, DoesNotPauseWhileClientsWait) {
  const auto facts = [](uint64_t) {
    return LeaderFacts{Index(1), Index(9), Index(9), base::MonotonicTime(), true};
  };
  EXPECT_THAT(handovers(70, facts), ElementsAre(20, 40, 60));
}

// A voter that responds looks silent for a moment after each CheckQuorum.
TEST(HandoverRule, LeavesAStalledDiskThatKeepsTheOthersFromCommitting) {
  const auto silent_every = [](uint64_t period) {
    return [period](uint64_t tick) {
      return LeaderFacts{Index(1), Index(1), Index(2),          base::MonotonicTime(),
                         false,    {},       tick % period == 0};
    };
  };
  EXPECT_THAT(handovers(70, silent_every(1)), ElementsAre(20, 40, 60));
  EXPECT_THAT(handovers(2000, silent_every(10)), IsEmpty());
}

TEST(HandoverRule, ASuccessorNeedsAWorkingDiskAndAPossibleQuorum) {
  const VoterFacts leader{MemberId(1)}, current{MemberId(2), Index(9)},
      stalled{MemberId(3), Index(8)}, hidden{MemberId(4), Index(8), true};
  EXPECT_THAT(successors({leader, current, hidden}, Index(9)), ElementsAre(current.id));
  EXPECT_THAT(successors({leader, current, stalled}, Index(9)), IsEmpty());
  EXPECT_THAT(successors({leader, hidden, hidden}, Index(9)), IsEmpty());
  EXPECT_THAT(successors({leader, current, hidden, stalled}, Index(9)), IsEmpty());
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
    return LeaderFacts{Index(1), Index(tick < 600 ? 2 : 9), Index(9), base::MonotonicTime(), true};
  };
  EXPECT_THAT(handovers(615, facts), IsEmpty());
}

// The followers had synced the last entry just before the stall, and no other write came.
TEST(HandoverRule, StaysInAStallOfAllDisksOfAnIdleCluster) {
  for (const bool clients_wait : {false, true}) {
    HandoverRule rule(10, 70);
    LeaderFacts facts{Index(1), Index(2), Index(2), base::MonotonicTime(), clients_wait};
    for (int tick = 0; tick < 1000; ++tick) {
      const HandoverRule::Cause cause = rule.tick(facts);
      ASSERT_NE(cause, HandoverRule::Cause::kDiskStalled);
      if (cause == HandoverRule::Cause::kUnproven) facts.last = facts.last.next();
    }
    EXPECT_EQ(facts.last, Index(3));
  }
}

TEST(HandoverRule, LeavesALinkOnlyIfItStaysDown) {
  const auto up_every = [](uint64_t period) {
    return [period](uint64_t tick) {
      return LeaderFacts{.better_connected = MemberId(tick % period == 0 ? 0 : 2)};
    };
  };
  EXPECT_THAT(handovers(500, up_every(1000)), ElementsAre(100, 200, 400));
  EXPECT_THAT(handovers(2000, up_every(90)), IsEmpty());
}

}  // namespace
}  // namespace keelson::native
