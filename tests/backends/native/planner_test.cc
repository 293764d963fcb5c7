// The order of the steps on the database file, and what their outcomes lead to.
#include "backends/native/database/planner.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

namespace keelson::native {
namespace {

using std::chrono::seconds;
using Task = Planner::Task;
using enum Outcome;

class PlannerTest : public testing::Test {
 protected:
  // One letter for each step of a round, which takes a second: Save, save and record (!), reWrite,
  // In place, Verify, Reclaim. A step is done unless `outcomes` has its letter.
  std::string round(const std::map<char, Outcome>& outcomes = {}) {
    std::string out;
    for (Task task; (task = planner_.next(now_, seen_)) != Task::kNothing;) {
      out += " S!WIVR"[static_cast<int>(task)];
      const auto found = outcomes.find(out.back());
      planner_.report({task, now_, 0}, found == outcomes.end() ? kDone : found->second, now_, 0);
    }
    now_ = now_ + seconds(1);
    return out;
  }

  base::MonotonicTime now_;
  Planner planner_{{.record_bytes = 1 << 20}, 0};
  Planner::Observation seen_;
};

TEST_F(PlannerTest, AnIdleFileIsOnlyLookedAt) {
  for (int i = 0; i < 100; ++i) EXPECT_EQ(round({{'R', kBlocked}}), "VR");
}

TEST_F(PlannerTest, CheckpointsAndARewriteTakeTurns) {
  seen_.log.requested = seen_.reencrypt = true;
  EXPECT_EQ(round({{'W', kMore}}), "SW");
  seen_.defragment = true;
  EXPECT_EQ(round({{'W', kMore}}), "SW");
  EXPECT_EQ(round(), "SWVR");
  EXPECT_FALSE(planner_.reasons().defragment) << "it was asked for after the rewrite began";
}

TEST_F(PlannerTest, ACheckpointThatNeedsANewFileWaitsForIt) {
  seen_.log.requested = true;
  EXPECT_EQ(round({{'S', kNeedsRewrite}, {'W', kMore}}), "SW");
  EXPECT_EQ(round({{'W', kMore}}), "W");
  EXPECT_EQ(round({{'W', kNoRoom}}), "WV");
  for (int i = 0; i < 4; ++i) EXPECT_EQ(round(), "V");
  EXPECT_EQ(round(), "SVR") << "the need may have passed";
}

TEST_F(PlannerTest, AFailedRewriteWaitsUnlessAClientAsks) {
  EXPECT_EQ(round({{'R', kNeedsRewrite}}), "VR");
  EXPECT_EQ(round({{'W', kFailed}}), "WVR");
  seen_.damage = true;
  for (int i = 0; i < 28; ++i) EXPECT_EQ(round(), "VR");
  seen_.defragment = true;
  EXPECT_EQ(round(), "WVR");
}

TEST_F(PlannerTest, ADefragmentationWithoutRoomGoesOnInPlace) {
  seen_.defragment = true;
  EXPECT_EQ(round({{'W', kNoRoom}}), "W");
  EXPECT_EQ(round({{'I', kMore}}), "!I");
  EXPECT_EQ(round({{'I', kNeedsCheckpoint}}), "I");
  EXPECT_EQ(round(), "!IV");
  EXPECT_FALSE(planner_.busy());
}

TEST_F(PlannerTest, ReclaimingDoesNotSpinOnACheckpointThatCannotBeSaved) {
  for (const Outcome outcome : {kPostponed, kNoRoom, kNeedsRewrite}) {
    now_ = now_ + seconds(60);
    EXPECT_EQ(round({{'R', kNeedsCheckpoint}}), "VR");
    EXPECT_TRUE(planner_.saves_next());
    EXPECT_EQ(round({{'S', outcome}, {'W', kPostponed}}), outcome == kNeedsRewrite ? "SWV" : "SV");
    EXPECT_FALSE(planner_.saves_next());
  }
}

}  // namespace
}  // namespace keelson::native
