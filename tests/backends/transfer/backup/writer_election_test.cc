// When a member acts and when it must wait. The invariants between members are tested in sim/.
#include "backends/transfer/backup/election/writer_election.h"

#include <gtest/gtest.h>

namespace keelson::backup {
namespace {

// Member 1 of three, which leads. The interval is five seconds.
class Election : public testing::Test {
 protected:
  Election() {
    seen_.self = seen_.leader = MemberId(1);
    for (const uint64_t id : {1, 2, 3}) seen_.members.push_back({MemberId(id), "", {}, {}});
    seen_.position.current = seen_.confirmed = seen_.of_peer = true;
    seen_.match = Match::kSame;
  }

  Action::Kind after(int seconds) {
    seen_.now = seen_.now + std::chrono::seconds(seconds);
    seen_.search.reset();
    if (election_.due_search(seen_.now, seen_.demand)) seen_.search = search_;
    seen_.head = head_;
    const Action action = election_.decide(seen_);
    case_name_ = action.case_name;
    return action.kind;
  }

  void follow_member_2() {
    head_.writer_id = "other";
    head_.writer_member = MemberId(2);
    search_.found = Tip{"t1", head_, true, {}};
    ASSERT_EQ(after(0), Action::kJoined);
    search_.found.reset();
    ASSERT_EQ(after(0), Action::kWait);
  }

  WriterElection election_{{"self", "m1", std::chrono::seconds(5)}};
  Observation seen_;
  SearchResult search_;
  Head head_;
  std::string_view case_name_;  // of the last decision
};

TEST_F(Election, AClaimYieldsToANewerOne) {
  ASSERT_EQ(after(0), Action::kClaim);
  election_.on_claimed("t2");
  search_.claim = "t3";
  EXPECT_EQ(after(0), Action::kWithdraw);
  EXPECT_EQ(after(9), Action::kRetry);
  EXPECT_EQ(after(1), Action::kClaim);
}

TEST_F(Election, AClaimWaitsForAnOlderOne) {
  ASSERT_EQ(after(0), Action::kClaim);
  election_.on_claimed("t2");
  search_.claim = "t1";
  EXPECT_EQ(after(0), Action::kRetry);
  search_.claim = "";
  EXPECT_EQ(after(1), Action::kCreate);
}

TEST_F(Election, ACreatorThatWasPausedLeavesItsTimelineEmpty) {
  head_.writer_id = "self";
  election_.on_created({"t1", head_, true, {}});
  search_.claim = "t2";
  EXPECT_EQ(after(0), Action::kRetry);
  search_.found = Tip{"t2", {}, true, {}};
  EXPECT_EQ(after(1), Action::kObserve);
  EXPECT_EQ(after(0), Action::kJoined);
}

// The request started a second timeline at once, beside that of a running writer.
TEST_F(Election, ARequestWaitsForATimelineThatCannotBeComparedYet) {
  seen_.demand = Demand::kBackup;
  search_.undecided = true;
  EXPECT_EQ(after(0), Action::kWait);
  EXPECT_EQ(after(14), Action::kWait);
  EXPECT_EQ(after(1), Action::kClaim);
}

TEST_F(Election, ARequestLetsPeersContinueATimelineThatIsNotConfirmed) {
  seen_.confirmed = false;
  head_.time -= absl::Minutes(1);
  follow_member_2();
  seen_.demand = Demand::kBackup;
  EXPECT_EQ(after(14), Action::kWait);
  EXPECT_EQ(after(1), Action::kLeft);
}

TEST_F(Election, AWriterMayMissOneInterval) {
  follow_member_2();
  EXPECT_EQ(after(9), Action::kWait);
  ++head_.heartbeats;
  EXPECT_EQ(after(1), Action::kWait);
  EXPECT_EQ(after(10), Action::kObserve);
  EXPECT_EQ(after(0), Action::kAdvance);
}

TEST_F(Election, AMemberThatEncryptsReplacesOnlyAWriterThatDoesNot) {
  seen_.encrypts = head_.encrypted = true;
  follow_member_2();
  head_.encrypted = false;
  seen_.of_peer = false;
  EXPECT_EQ(after(1), Action::kWait);
  seen_.of_peer = true;
  EXPECT_EQ(after(1), Action::kObserve);
  EXPECT_EQ(after(0), Action::kAdvance);
}

TEST_F(Election, AnOutageOfTheDestinationDoesNotCountAgainstTheWriter) {
  follow_member_2();
  election_.on_failure();
  EXPECT_EQ(after(600), Action::kWait);
}

// A member that had been the writer for a while left the timeline at once.
TEST_F(Election, AWriterWhoseClockIsSetBackGivesTheOthersTime) {
  head_.writer_id = "self";
  election_.on_written({"t1", head_, true, {}});
  EXPECT_EQ(after(0), Action::kAdvance);
  seen_.position.time -= absl::Hours(1);
  EXPECT_EQ(after(600), Action::kRelease);
  head_.writer_id = "";
  election_.on_written({"t1", head_, true, {}});
  EXPECT_EQ(after(0), Action::kWait);
  EXPECT_EQ(after(34), Action::kWait);
  EXPECT_EQ(after(1), Action::kLeft);
}

TEST_F(Election, TakesOnlyAnEarlierHeadOfItsOwnHistoryForALateWrite) {
  head_.revision = 10;
  head_.auth = "later";
  head_.auth_index = Index(20);
  follow_member_2();
  Head read = head_;
  EXPECT_FALSE(election_.is_late(read, Match::kSame));
  read.auth_index = Index(15);  // another member has read the same users at another index
  EXPECT_FALSE(election_.is_late(read, Match::kSame));
  read.auth = "earlier";
  EXPECT_TRUE(election_.is_late(read, Match::kSame));
  read.revision = 11;
  EXPECT_FALSE(election_.is_late(read, Match::kSame));
  read.revision = 9;
  EXPECT_TRUE(election_.is_late(read, Match::kUnknown));
  EXPECT_FALSE(election_.is_late(read, Match::kDifferent));
}

TEST_F(Election, AFollowerThatStopsSavesWhatItCan) {
  follow_member_2();
  seen_.demand = Demand::kStop;
  EXPECT_EQ(after(0), Action::kWait);
  EXPECT_EQ(case_name_, "nothing to save");
  seen_.has_changes = true;
  EXPECT_EQ(after(0), Action::kWait);
  EXPECT_EQ(case_name_, "stop after a compaction");
  seen_.has_next = true;
  EXPECT_EQ(after(0), Action::kAppend);
  seen_.confirmed = false;
  EXPECT_EQ(after(0), Action::kLeft);
  EXPECT_EQ(case_name_, "stop with unsaved changes");
}

TEST_F(Election, OnlyAStandbyWithNothingToSaveSkipsItsLastStep) {
  EXPECT_EQ(election_.begin_step({Demand::kStop}), StepStart::kRun);
  follow_member_2();
  EXPECT_EQ(election_.begin_step({Demand::kStop}), StepStart::kSkip);
  EXPECT_EQ(election_.begin_step({Demand::kNone}), StepStart::kRun);
  EXPECT_EQ(election_.begin_step({.demand = Demand::kStop, .has_changes = true}), StepStart::kRun);
  head_.writer_id = "self";
  election_.on_written({"t1", head_, true, {}});
  EXPECT_EQ(election_.begin_step({Demand::kStop}), StepStart::kRun);
}

TEST_F(Election, OnlyAWriterThatStopsReleasesItsTimeline) {
  follow_member_2();
  election_.begin_step({.demand = Demand::kStop, .has_changes = true});
  EXPECT_EQ(election_.end_step(true), StepEnd::kNothing);
  head_.writer_id = "self";
  election_.on_written({"t1", head_, true, {}});
  EXPECT_EQ(election_.end_step(true), StepEnd::kRelease);
  election_.begin_step({Demand::kNone});
  EXPECT_EQ(election_.end_step(true), StepEnd::kRefreshWarnings);
}

TEST_F(Election, AStopWithoutATimelineFailsUnlessItIsRepeated) {
  seen_.demand = Demand::kStop;
  search_.claim = "t1";
  election_.begin_step({Demand::kStop});
  ASSERT_EQ(after(0), Action::kRetry);
  EXPECT_TRUE(election_.retry_soon());
  EXPECT_EQ(election_.end_step(true), StepEnd::kNothing);

  seen_.position.current = false;
  election_.begin_step({Demand::kStop});
  ASSERT_EQ(after(0), Action::kWait);
  EXPECT_FALSE(election_.retry_soon());
  EXPECT_EQ(election_.end_step(true), StepEnd::kReportUnarchived);
  EXPECT_EQ(election_.end_step(false), StepEnd::kNothing);
}

TEST_F(Election, ALostFileMarksOnlyTheTimelineThatHadIt) {
  const absl::Time lost = absl::FromUnixSeconds(100);
  follow_member_2();
  election_.begin_step({.broken_at = lost});
  after(0);
  EXPECT_EQ(election_.tip()->head.broken_at, lost);
  election_.begin_step({});
  after(0);  // the head that is read still lacks the mark
  EXPECT_EQ(election_.tip()->head.broken_at, lost);

  search_.found = Tip{"t2", head_, true, {}};
  ASSERT_EQ(after(60), Action::kJoined);
  after(0);
  EXPECT_EQ(election_.tip()->head.broken_at, absl::InfinitePast());
}

TEST(LateHeads, CountOnlyIfTheKnownSegmentIsLost) {
  EXPECT_EQ(judge_late_head(absl::OkStatus()), LateHead::kIgnore);
  EXPECT_EQ(judge_late_head(missing_file("segment")), LateHead::kAccept);
  EXPECT_EQ(judge_late_head(absl::UnavailableError("no response")), LateHead::kFail);
}

}  // namespace
}  // namespace keelson::backup
