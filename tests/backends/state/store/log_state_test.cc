// The published state of leadership and installations.
#include "backends/state/store/log_state.h"

#include <gtest/gtest.h>

namespace keelson::store {
namespace {

using namespace std::chrono_literals;

TEST(LogState, OnlyAnotherLeaderIsAChange) {
  LogState state(1s);
  EXPECT_TRUE(state.set_leadership({MemberId(1), true, Term(2)}));
  EXPECT_FALSE(state.set_leadership({MemberId(1), true, Term(3)}));
  EXPECT_FALSE(state.set_leadership({MemberId(), false, Term(4)}));
  EXPECT_TRUE(state.set_leadership({MemberId(1), false, Term(4)}));
  EXPECT_EQ(state.leader().reports, 4u);
}

TEST(LogState, ALeadershipIsSettledOnceAllReportsAreApplied) {
  LogState state(1s);
  state.set_leadership({MemberId(2), false, Term(2)});
  state.set_leadership({MemberId(1), true, Term(3)});
  state.mark_leadership_applied();
  EXPECT_FALSE(state.leader().settled());
  state.mark_leadership_applied();
  EXPECT_TRUE(state.leader().settled());
}

TEST(LogState, TheLeaderIsLostAfterThreeElectionTimeouts) {
  LogState state(1s);
  EXPECT_FALSE(state.check_leader({10s}));
  EXPECT_FALSE(state.check_leader({12s}));
  EXPECT_TRUE(state.check_leader({13s}));
  EXPECT_TRUE(state.leader().lost);
  EXPECT_FALSE(state.check_leader({14s}));
  state.set_leadership({MemberId(2), false, Term(2)});
  EXPECT_TRUE(state.check_leader({14s}));
  EXPECT_FALSE(state.leader().lost);
}

TEST(LogState, InstallsArePendingUntilAllArePublished) {
  LogState state(1s);
  state.announce_install();
  state.announce_install();
  state.publish_install();
  EXPECT_TRUE(state.installs().pending());
  state.publish_install();
  EXPECT_FALSE(state.installs().pending());
}

}  // namespace
}  // namespace keelson::store
