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
    return election_.decide(seen_).kind;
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

}  // namespace
}  // namespace keelson::backup
