// Leases over a log that commits when the test says so: renewals that come late, remainders, times.
#include <gtest/gtest.h>

#include "backends/state/engine/command_codec.h"
#include "tests/backends/state/store/harness.h"
#include "tests/support/hostile_log.h"
#include "tests/support/members_log.h"
#include "tests/support/status.h"

namespace keelson::store {
namespace {

using model::Error;
using tests::HostileLog;

class LeaseTest : public ::testing::Test {
 protected:
  // It introduces itself through entries that only settle() commits.
  void SetUp() override {
    ASSERT_OK(harness_.running->start());
    Harness::eventually([&] {
      log_.settle();
      return harness_.running->wait_ready(std::chrono::milliseconds(1));
    });
  }
  model::Reply commit(model::Command command) {
    Awaited<model::Reply> answer = harness_.propose(std::move(command));
    log_.commit_queue();
    return answer.get();
  }
  void wait_applied() {
    Harness::eventually([&] { return log_.applied() == log_.history().back().index; });
  }
  // Asks, and lets a quorum confirm the leadership.
  Awaited<model::LeaseReply> renew() {
    Awaited<model::LeaseReply> answer = ask();
    log_.pass_barriers();
    return answer;
  }
  Awaited<model::LeaseReply> ask() {
    Awaited<model::LeaseReply> answer;
    harness_.store().lease_keep_alive(kLease, answer.done());
    return answer;
  }
  // Another leadership has begun, which what still waits has to prove.
  void confirm_anew() {
    Harness::eventually([&] { return log_.busy(); });
    log_.pass_barriers();
  }

  static constexpr LeaseId kLease = 77;
  HostileLog log_{{.seed = 4}};
  Harness harness_{log_, options()};

 private:
  static StoreOptions options() {
    StoreOptions options = plain_options();
    options.min_lease_ttl_seconds = 4;
    return options;
  }
};

// A renewal after the deadline was answered with "no such lease" while its keys were still there,
// which a lock's holder takes for leave to go on without them; etcd's waits for the revoke.
class LateRenewalTest : public LeaseTest {
 protected:
  void SetUp() override {
    LeaseTest::SetUp();
    ASSERT_EQ(commit(command_of(model::LeaseGrantRequest{5, kLease})).error, Error::kNone);
    ASSERT_EQ(commit(put_command("k", "v", kLease)).error, Error::kNone);
    harness_.clock.advance(std::chrono::seconds(6));
    late_ = renew();
    Harness::eventually([&] { return log_.busy(); });  // with the revoke
    EXPECT_FALSE(late_.ready());
  }
  Awaited<model::LeaseReply> late_;
};

TEST_F(LateRenewalTest, IsToldOnceTheKeysAreGone) {
  log_.commit_queue();
  model::LeaseReply reply = late_.get();
  EXPECT_EQ(reply.error, Error::kNone);
  EXPECT_EQ(reply.lease.remaining_ttl, -1);
  EXPECT_EQ(harness_.sink.changes().back().text, "delete k= was v");
  EXPECT_EQ(reply.revision, harness_.sink.changes().back().revision);
}

TEST_F(LateRenewalTest, CountsWhenTheTimeBeginsAnew) {
  log_.refuse_queue();
  log_.begin_term();
  confirm_anew();
  model::LeaseReply reply = late_.get();
  EXPECT_EQ(reply.error, Error::kNone);
  EXPECT_EQ(reply.lease.remaining_ttl, 5);
}

// It was renewed, and ended all the same by the revoke that was under way.
TEST_F(LateRenewalTest, IsTooLateAfterARefusedChangeOfTheMembers) {
  log_.commit_empty();
  wait_applied();
  EXPECT_FALSE(late_.ready());
  log_.commit_queue();
  EXPECT_EQ(late_.get().lease.remaining_ttl, -1);
}

TEST_F(LateRenewalTest, EndsWhenNoLeaderFollows) {
  log_.lose_leadership();
  harness_.clock.advance(std::chrono::seconds(8));
  EXPECT_EQ(late_.get().error, Error::kNoLeader);
}

TEST_F(LateRenewalTest, EndsInTime) {
  harness_.clock.advance(std::chrono::seconds(8));
  EXPECT_EQ(late_.get().error, Error::kTimeout);
}

TEST_F(LateRenewalTest, EndsWithTheStore) {
  harness_.running->stop();
  EXPECT_EQ(late_.get().error, Error::kStopped);
}

// A leader that was paused renewed leases that the next one had ended already.
TEST_F(LeaseTest, ARenewalWaitsForTheProofOfLeadership) {
  ASSERT_EQ(commit(command_of(model::LeaseGrantRequest{5, kLease})).error, Error::kNone);
  Awaited<model::LeaseReply> first = ask(), second = ask();
  EXPECT_FALSE(first.ready());
  log_.pass_barriers();
  EXPECT_EQ(first.get().lease.remaining_ttl, 5);
  EXPECT_EQ(second.get().lease.remaining_ttl, 5);
  Awaited<model::LeaseReply> third = ask();
  log_.begin_term();
  log_.pass_barriers();
  confirm_anew();
  EXPECT_EQ(third.get().lease.remaining_ttl, 5);
  Awaited<model::LeaseReply> fourth = ask();
  harness_.clock.advance(std::chrono::seconds(8));
  log_.fail_barriers();
  EXPECT_NE(fourth.get().error, Error::kNone);
}

// While the leadership moved, a renewal ended with the error of the member that led no more.
TEST(RenewalOfAnothersLease, GoesToWhoeverLeadsNext) {
  tests::MembersLog log;
  StoreOptions options = plain_options();
  std::vector<Error> answers = {Error::kNotPrimaryLessor, Error::kTimeout, Error::kNone};
  std::atomic<size_t> asked = 0;
  options.members.ask_lease = [&](const model::Member& leader, const LeaseQuestion& question,
                                  base::Done<model::LeaseReply> done) {
    EXPECT_EQ(leader.id, MemberId(2));
    EXPECT_TRUE(question.renew);
    model::LeaseReply reply;
    reply.error = answers.at(asked++);
    reply.lease.remaining_ttl = 9;
    std::move(done)(std::move(reply));
  };
  options.members.make_id = [](const auto&, int64_t) { return MemberId(2); };
  Harness harness(log, std::move(options));
  harness.start();
  Awaited<model::MembersReply> added;
  harness.running->cluster().change_members(
      {model::MembershipChange::Kind::kAddLearner, {}, {"http://two:1"}, "", {}}, added.done());
  ASSERT_EQ(added.get().error, Error::kNone);
  log.lead(MemberId(2));
  Awaited<model::LeaseReply> renewal;
  harness.store().lease_keep_alive(77, renewal.done());
  while (asked < answers.size()) {
    harness.clock.advance(std::chrono::milliseconds(500));
    harness.turn();
  }
  EXPECT_EQ(renewal.get().lease.remaining_ttl, 9);
  EXPECT_EQ(asked, answers.size());
}

// A checkpointed remainder outlived the renewals: after the next start or change of leader a lease
// that was kept alive had only the rest of long ago.
TEST_F(LeaseTest, ARenewalClearsTheCheckpointedRemainder) {
  ASSERT_EQ(commit(command_of(model::LeaseGrantRequest{100, kLease})).error, Error::kNone);
  model::LeaseCheckpointRequest checkpoint;
  checkpoint.checkpoints.push_back({kLease, 10});
  log_.commit_foreign(command_of(checkpoint));
  wait_applied();
  Awaited<model::LeaseReply> first = renew();
  EXPECT_TRUE(log_.busy());
  EXPECT_FALSE(first.ready()) << "before the remainder is cleared for good";
  log_.commit_queue();
  EXPECT_EQ(first.get().lease.remaining_ttl, 100);
  EXPECT_TRUE(renew().ready()) << "later ones are local";
  log_.begin_term();
  wait_applied();
  Awaited<model::LeaseReply> info;
  harness_.store().lease_time_to_live(kLease, false, info.done());
  confirm_anew();
  EXPECT_GE(info.get().lease.remaining_ttl, 100);
}

// One that had waited for a revoke, which then did not come, left the remainder.
TEST_F(LeaseTest, ALateRenewalClearsItToo) {
  ASSERT_EQ(commit(command_of(model::LeaseGrantRequest{100, kLease})).error, Error::kNone);
  model::LeaseCheckpointRequest checkpoint;
  checkpoint.checkpoints.push_back({kLease, 10});
  log_.commit_foreign(command_of(checkpoint));
  wait_applied();
  harness_.clock.advance(std::chrono::seconds(101));
  Awaited<model::LeaseReply> late = renew();
  Harness::eventually([&] { return log_.busy(); });  // with the revoke
  log_.refuse_queue();
  log_.begin_term();
  confirm_anew();
  Harness::eventually([&] { return log_.busy(); });  // with what clears the remainder
  EXPECT_FALSE(late.ready());
  log_.commit_queue();
  EXPECT_EQ(late.get().lease.remaining_ttl, 100);
  model::Command cleared;
  ASSERT_TRUE(engine::decode_command(log_.history().back().data, cleared));
  EXPECT_TRUE(std::holds_alternative<model::LeaseCheckpointRequest>(cleared.body));
}

// The log held the time that was asked for, to be raised by the minimum of whoever applies it: a
// start with another --election-timeout found other times than had been granted.
TEST_F(LeaseTest, TheLogHasTheTimeThatWasGranted) {
  model::Reply reply = commit(command_of(model::LeaseGrantRequest{1, kLease}));
  etcdserverpb::LeaseGrantResponse granted;
  ASSERT_TRUE(granted.ParseFromString(reply.body));
  EXPECT_EQ(granted.ttl(), 4);
  model::Command command;
  ASSERT_TRUE(engine::decode_command(log_.history().back().data, command));
  EXPECT_EQ(std::get<model::LeaseGrantRequest>(command.body).ttl, 4);
}

}  // namespace
}  // namespace keelson::store
