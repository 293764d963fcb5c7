// Changes of the members, from the request to the list after them.
#include <gtest/gtest.h>

#include "backends/memory/memory_log.h"
#include "tests/backends/state/store/harness.h"
#include "tests/backends/state/store/shared_log.h"
#include "tests/support/members_log.h"

namespace keelson::store {
namespace {

using model::Error;
using Kind = model::MembershipChange::Kind;

StoreOptions member_options(size_t max_learners = 1) {
  StoreOptions out = plain_options();
  out.members.max_learners = max_learners;
  out.members.read_url = [](std::string& url) { return url.starts_with("http://"); };
  out.members.make_id = [](const auto& urls, int64_t) { return MemberId(urls.front().size()); };
  return out;
}

model::MembersReply change(Harness& harness, Kind kind, uint64_t member,
                           std::vector<std::string> urls = {}) {
  Awaited<model::MembersReply> answer;
  harness.running->cluster().change_members({kind, MemberId(member), std::move(urls), "", {}},
                                            answer.done());
  return answer.get();
}

Error move(Harness& harness, uint64_t to) {
  Awaited<Error> answer;
  harness.running->cluster().move_leadership(MemberId(to), answer.done());
  return answer.get();
}

class MembershipTest : public testing::Test {
 protected:
  explicit MembershipTest(size_t max_learners = 1) : harness_(log_, member_options(max_learners)) {}
  void SetUp() override { harness_.start(); }

  model::MembersReply change(Kind kind, uint64_t member, std::vector<std::string> urls = {}) {
    return store::change(harness_, kind, member, std::move(urls));
  }
  // The learner with this URL, whose id is the URL's length.
  uint64_t add_learner(const std::string& url) {
    const model::MembersReply reply = change(Kind::kAddLearner, 0, {url});
    EXPECT_EQ(reply.error, Error::kNone);
    return reply.added.id.value();
  }

  tests::MembersLog log_;
  Harness harness_;
};

TEST_F(MembershipTest, AMemberComesIsUpdatedPromotedAndGoes) {
  model::MembersReply reply = change(Kind::kAddLearner, 0, {"http://b:2380", "http://a:2380"});
  ASSERT_EQ(reply.error, Error::kNone);
  const std::vector<std::string> sorted = {"http://a:2380", "http://b:2380"};
  EXPECT_EQ(reply.added, (model::Member{MemberId(13), "", sorted, {}, true}));
  ASSERT_EQ(reply.members.size(), 2u);
  EXPECT_EQ(reply.members.back(), reply.added);
  EXPECT_EQ(reply.members.front().name, "m1");
  reply = change(Kind::kUpdate, 13, {"http://d:2380", "http://c:2380"});
  EXPECT_EQ(reply.members.back().peer_urls,
            (std::vector<std::string>{"http://d:2380", "http://c:2380"}));
  log_.view.matches = {{MemberId(1), Index(10)}, {MemberId(13), Index(9)}};
  reply = change(Kind::kPromote, 13);
  ASSERT_EQ(reply.error, Error::kNone);
  EXPECT_FALSE(reply.members.back().is_learner);
  EXPECT_NE(harness_.metrics.text().find("etcd_server_learner_promote_successes 1\n"),
            std::string::npos);
  reply = change(Kind::kRemove, 13);
  ASSERT_EQ(reply.error, Error::kNone);
  EXPECT_EQ(reply.members.size(), 1u);
  EXPECT_EQ(log_.changes(), 4u);
}

// What would be refused when it is applied does not get into the log.
TEST_F(MembershipTest, RefusalsLeaveTheLogAlone) {
  const uint64_t learner = add_learner("http://two:2380");
  const size_t before = log_.changes();
  log_.view.matches = {{MemberId(1), Index(10)}, {MemberId(learner), Index(8)}};
  EXPECT_EQ(change(Kind::kAdd, 0, {}).error, Error::kMemberBadURLs);
  EXPECT_EQ(change(Kind::kAdd, 0, {"http://x:1", "nonsense"}).error, Error::kMemberBadURLs);
  EXPECT_EQ(change(Kind::kAdd, 0, {"http://other:2380", "http://two:2380"}).error,
            Error::kPeerURLExist);
  EXPECT_EQ(change(Kind::kAdd, 0, {"http://six:2380"}).error, Error::kMemberExist);  // the same id
  EXPECT_EQ(change(Kind::kAddLearner, 0, {"http://three:2380"}).error, Error::kTooManyLearners);
  EXPECT_EQ(change(Kind::kRemove, 99).error, Error::kMemberNotFound);
  EXPECT_EQ(change(Kind::kRemove, 1).error, Error::kMemberNotEnoughStarted);
  EXPECT_EQ(change(Kind::kUpdate, 99, {"http://x:1"}).error, Error::kMemberNotFound);
  EXPECT_EQ(change(Kind::kUpdate, 1, {"nonsense"}).error, Error::kMemberBadURLs);
  EXPECT_EQ(change(Kind::kUpdate, 1, {}).error, Error::kMemberBadURLs);
  EXPECT_EQ(change(Kind::kUpdate, 1, {"http://two:2380"}).error, Error::kPeerURLExist);
  EXPECT_EQ(change(Kind::kPromote, 99).error, Error::kMemberNotFound);
  EXPECT_EQ(change(Kind::kPromote, 1).error, Error::kMemberNotLearner);
  EXPECT_EQ(change(Kind::kPromote, learner).error, Error::kLearnerNotReady);
  EXPECT_EQ(log_.changes(), before);
  EXPECT_NE(
      harness_.metrics.text().find("etcd_server_learner_promote_failures{Reason=\"membership: "
                                   "can only promote a learner member\"} 1\n"),
      std::string::npos);
}

class ThreeLearners : public MembershipTest {
 protected:
  ThreeLearners() : MembershipTest(3) {}
};

// The engine decides by the same number as the check before it.
TEST_F(ThreeLearners, AreAsManyAsTheFlagSays) {
  for (const char* url : {"http://a:1", "http://bb:1", "http://ccc:1"}) add_learner(url);
  EXPECT_EQ(change(Kind::kAddLearner, 0, {"http://dddd:1"}).error, Error::kTooManyLearners);
  EXPECT_EQ(harness_.running->cluster().members().size(), 4u);
}

TEST_F(MembershipTest, WhatTheLogDoesNotTakeCanBeTriedAgain) {
  log_.refuses = true;
  EXPECT_EQ(change(Kind::kAddLearner, 0, {"http://two:2380"}).error, Error::kChangeNotTaken);
  log_.refuses = false;
  add_learner("http://two:2380");
}

TEST_F(MembershipTest, AnotherMemberThanTheLeaderKnowsNoLearnersProgress) {
  const uint64_t learner = add_learner("http://two:2380");
  log_.lead(MemberId(7));
  EXPECT_EQ(change(Kind::kPromote, learner).error, Error::kNoLeader);  // 7 is no member
  log_.lead(MemberId(learner));
  EXPECT_EQ(change(Kind::kPromote, learner).error, Error::kNotLeader);
  EXPECT_EQ(move(harness_, 1), Error::kNotLeader);
}

TEST(Membership, APromotionIsForwardedToTheLeader) {
  tests::MembersLog log;
  StoreOptions options = member_options();
  std::vector<uint64_t> asked;
  Error answer = Error::kLearnerNotReady;
  options.members.promote_there = [&](const model::Member& leader,
                                      const model::MembershipChange& promotion,
                                      base::Done<Error> done) {
    asked = {leader.id.value(), promotion.member.value()};
    std::move(done)(answer);
  };
  Harness harness(log, std::move(options));
  harness.start();
  const MemberId other = change(harness, Kind::kAddLearner, 0, {"http://two:1"}).added.id;
  log.lead(other);
  for (const Error each : {Error::kLearnerNotReady, Error::kNone}) {
    answer = each;
    const model::MembersReply reply = change(harness, Kind::kPromote, 5);
    EXPECT_EQ(reply.error, each);
    EXPECT_EQ(reply.members.size(), each == Error::kNone ? 2u : 0u);
    EXPECT_EQ(asked, (std::vector<uint64_t>{other.value(), 5}));
  }
}

TEST_F(MembershipTest, LeadershipGoesToAVoter) {
  const uint64_t learner = add_learner("http://two:2380");
  EXPECT_EQ(move(harness_, 99), Error::kBadLeaderTransferee);
  EXPECT_EQ(move(harness_, learner), Error::kBadLeaderTransferee);
  EXPECT_EQ(log_.moved_to, MemberId());
  EXPECT_EQ(move(harness_, 1), Error::kNone);
  EXPECT_EQ(log_.moved_to, MemberId(1));
  log_.moved = Error::kTimeout;
  EXPECT_EQ(move(harness_, 1), Error::kLeaderTransferTooLong);
}

TEST(Membership, ALearnerKnowsThatItIsOneUntilItIsPromoted) {
  tests::MembersLog log(true);
  Harness harness(log, member_options());
  harness.start();
  EXPECT_TRUE(harness.running->cluster().is_learner());
  EXPECT_TRUE(harness.store().status().is_learner);
  log.view.matches = {{MemberId(1), Index(10)}};
  ASSERT_EQ(change(harness, Kind::kPromote, 1).error, Error::kNone);
  EXPECT_FALSE(harness.running->cluster().is_learner());
}

// A log of one member refuses what it cannot have by its name, and the rest as a cluster would.
TEST(Membership, OneMemberThatHasNoWayToOthers) {
  os::SystemThreads threads;
  memory::MemoryLog log({.peer_urls = {"http://one:2380"}}, threads);
  StoreOptions options = member_options();
  options.members.strict = false;
  Harness harness(log, std::move(options));
  harness.start();
  EXPECT_EQ(change(harness, Kind::kAdd, 0, {"http://two:2380"}).error, Error::kNoWayToMembers);
  EXPECT_EQ(change(harness, Kind::kAdd, 0, {"http://one:2380"}).error, Error::kPeerURLExist);
  EXPECT_EQ(change(harness, Kind::kRemove, 1).error, Error::kMemberNotEnoughStarted);
  EXPECT_EQ(change(harness, Kind::kRemove, 2).error, Error::kMemberNotFound);
  EXPECT_EQ(change(harness, Kind::kPromote, 1).error, Error::kMemberNotLearner);
  const model::MembersReply moved = change(harness, Kind::kUpdate, 1, {"http://new:2380"});
  EXPECT_EQ(moved.error, Error::kNone);
  ASSERT_EQ(moved.members.size(), 1u);
  EXPECT_EQ(moved.members[0].peer_urls, std::vector<std::string>{"http://new:2380"});
}

TEST(Membership, ProcessesOnADatabaseAreNotAddedByRequest) {
  SharedLog shared;
  SharedLog::Process log(shared, MemberId(1));
  Harness harness(log, member_options());
  harness.start();
  for (const Kind kind : {Kind::kAdd, Kind::kRemove, Kind::kUpdate, Kind::kPromote}) {
    EXPECT_EQ(change(harness, kind, 1, {"http://two:2380"}).error, Error::kMembersAreProcesses);
  }
  EXPECT_EQ(move(harness, 1), Error::kNone);
  EXPECT_EQ(move(harness, 2), Error::kMembersAreProcesses);
}

}  // namespace
}  // namespace keelson::store
