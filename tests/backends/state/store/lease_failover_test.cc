// Lease calls and lease checkpoints across leader changes, on a store that the test steps.
#include <gtest/gtest.h>

#include "tests/backends/state/store/harness.h"
#include "tests/support/hostile_log.h"
#include "tests/support/members_log.h"
#include "tests/support/status.h"

namespace keelson::store {
namespace {

using model::Error;
using std::chrono::seconds;

constexpr LeaseId kLease = 77;

StoreOptions with_checkpoints(seconds checkpoint_interval) {
  StoreOptions options = plain_options();
  options.members.lease_checkpoint_interval = checkpoint_interval;
  return options;
}

class LeaseFailover : public ::testing::Test {
 protected:
  explicit LeaseFailover(seconds interval = seconds(0))
      : harness_(log_, with_checkpoints(interval), Harness::Workers::kManual) {}
  void SetUp() override {
    ASSERT_OK(harness_.running->start());
    settle();
    harness_.propose(command_of(model::LeaseGrantRequest{1000, kLease}));
    settle();
  }
  void settle() {
    for (harness_.manual_threads.settle(); log_.busy(); harness_.manual_threads.settle()) {
      log_.commit_queue();
      log_.pass_barriers();
    }
  }
  // Proposals that become due stay uncommitted.
  void advance(seconds time) {
    harness_.clock.advance(time);
    harness_.manual_threads.settle();
  }
  Awaited<model::LeaseReply> keep_alive() {
    Awaited<model::LeaseReply> reply;
    harness_.store().lease_keep_alive(kLease, reply.done());
    return reply;
  }
  Awaited<model::LeaseReply> time_to_live(LeaseId id = kLease) {
    Awaited<model::LeaseReply> reply;
    harness_.store().lease_time_to_live(id, false, reply.done());
    return reply;
  }
  int64_t remaining(LeaseId id = kLease) {
    Awaited<model::LeaseReply> reply = time_to_live(id);
    settle();
    return reply.get().lease.remaining_ttl;
  }
  void elect() {
    settle();
    log_.begin_term();
  }

  tests::HostileLog log_{{.seed = 4}};
  Harness harness_;
};

TEST_F(LeaseFailover, ALeaseOutlastsARenewalThatWaitsForItsBarrier) {
  harness_.propose(command_of(model::LeaseGrantRequest{2, 5}));
  settle();
  advance(seconds(1));
  Awaited<model::LeaseReply> renewed;
  harness_.store().lease_keep_alive(5, renewed.done());
  for (int second = 0; second < 5; ++second) advance(seconds(1));
  settle();
  EXPECT_EQ(renewed.get().lease.remaining_ttl, 2);
  for (int second = 0; second < 3; ++second) advance(seconds(1));
  settle();
  EXPECT_EQ(remaining(5), -1);
}

// A leader that had fallen silent renewed such a lease, and the revoke then ended it.
TEST_F(LeaseFailover, ALeaseWithAPendingRevokeStaysExpiredInItsTerm) {
  advance(seconds(1002));
  ASSERT_TRUE(log_.busy());
  log_.interrupt_term();
  harness_.manual_threads.settle();
  Awaited<model::LeaseReply> renewal = keep_alive();
  log_.pass_barriers();
  harness_.manual_threads.settle();
  EXPECT_FALSE(renewal.ready());
  settle();
  EXPECT_EQ(renewal.get().lease.remaining_ttl, -1);
}

TEST_F(LeaseFailover, ALostRevokeIsProposedAgainAfterAnInterruptedTerm) {
  advance(seconds(1002));
  log_.refuse_queue();
  log_.interrupt_term();
  advance(seconds(8));
  settle();
  EXPECT_EQ(remaining(), -1);
}

TEST_F(LeaseFailover, AnInterruptedTermGivesOtherLeasesTheirFullTtl) {
  advance(seconds(900));
  log_.interrupt_term();
  EXPECT_EQ(remaining(), 1001);
}

// A follower acknowledged a grant before the leader had applied it, and the leader reported TTL -1.
TEST_F(LeaseFailover, TimeToLiveSeesCommittedGrantsAndRevokes) {
  log_.commit_foreign(command_of(model::LeaseGrantRequest{600, 5}));
  EXPECT_EQ(remaining(5), 600);
  log_.commit_foreign(command_of(model::LeaseRevokeRequest{5}));
  EXPECT_EQ(remaining(5), -1);
}

// Both calls failed at once with "no leader" during an election.
TEST_F(LeaseFailover, CallsWaitForTheNextLeader) {
  log_.lose_leadership();
  Awaited<model::LeaseReply> read = time_to_live(), renewal = keep_alive();
  advance(seconds(6));
  log_.regain_leadership();
  settle();
  EXPECT_GE(read.get().lease.remaining_ttl, 1000);
  EXPECT_EQ(renewal.get().lease.remaining_ttl, 1000);
}

TEST_F(LeaseFailover, WaitingEndsAtTheRequestTimeoutOrAStop) {
  log_.lose_leadership();
  Awaited<model::LeaseReply> first = time_to_live();
  advance(seconds(7));
  EXPECT_EQ(first.get().error, Error::kNoLeader);
  Awaited<model::LeaseReply> second = time_to_live();
  harness_.running->stop();
  EXPECT_EQ(second.get().error, Error::kStopped);
}

TEST_F(LeaseFailover, WithoutCheckpointsANewLeaderResetsTheTtl) {
  advance(seconds(300));
  elect();
  EXPECT_EQ(remaining(), 1001);
}

// The LeaseCheckpoint feature gate was accepted and had no effect.
class LeaseCheckpointing : public LeaseFailover {
 protected:
  LeaseCheckpointing() : LeaseFailover(seconds(300)) {}
};

TEST_F(LeaseCheckpointing, ANewLeaderContinuesFromTheLastCheckpoint) {
  advance(seconds(299));
  EXPECT_FALSE(log_.busy());
  advance(seconds(1));
  settle();
  advance(seconds(300));
  elect();
  EXPECT_EQ(remaining(), 401);
}

TEST_F(LeaseCheckpointing, CoversAllLongLeasesAndNoShortOne) {
  for (LeaseId id = 100; id < 1200; ++id) {
    harness_.propose(command_of(model::LeaseGrantRequest{1000 + id, id}));
  }
  settle();
  advance(seconds(200));
  harness_.propose(command_of(model::LeaseGrantRequest{300, 5}));
  settle();
  advance(seconds(100));
  elect();
  for (LeaseId id = 100; id < 1200; ++id) ASSERT_EQ(remaining(id), 701 + id);
  EXPECT_EQ(remaining(5), 301);
}

TEST_F(LeaseCheckpointing, ARenewalClearsACheckpointInFlight) {
  advance(seconds(300));
  ASSERT_TRUE(log_.busy());
  Awaited<model::LeaseReply> renewal = keep_alive();
  log_.pass_barriers();
  settle();
  EXPECT_EQ(renewal.get().lease.remaining_ttl, 1000);
  const size_t entries = log_.history().size();
  keep_alive();
  settle();
  EXPECT_EQ(log_.history().size(), entries) << "later renewals write nothing";
  elect();
  EXPECT_EQ(remaining(), 1001);
}

TEST_F(LeaseCheckpointing, ARenewalClearsACheckpointFromBeforeAnInterruption) {
  advance(seconds(300));
  ASSERT_TRUE(log_.busy());
  log_.interrupt_term();
  harness_.manual_threads.settle();
  Awaited<model::LeaseReply> renewal = keep_alive();
  log_.pass_barriers();
  settle();
  EXPECT_EQ(renewal.get().lease.remaining_ttl, 1000);
  elect();
  EXPECT_EQ(remaining(), 1001);
}

// After a shortened election, leases expired that a partitioned etcd leader had still renewed.
TEST(LeaseFailoverWithPeers, ANewLeaderAddsTwoElectionTimeouts) {
  tests::MembersLog log;
  StoreOptions options = plain_options();
  options.election_timeout = seconds(5);
  options.members.make_id = [](const auto&, int64_t) { return MemberId(2); };
  Harness harness(log, std::move(options));
  harness.start();
  Awaited<model::MembersReply> added;
  harness.running->cluster().change_members(
      {model::MembershipChange::Kind::kAddLearner, {}, {"http://two:1"}, "", {}}, added.done());
  ASSERT_EQ(added.get().error, Error::kNone);
  ASSERT_EQ(harness.propose(command_of(model::LeaseGrantRequest{10, kLease})).get().error,
            Error::kNone);
  log.lead(MemberId(2));
  log.lead(MemberId(1));
  Awaited<model::LeaseReply> read;
  harness.store().lease_time_to_live(kLease, false, read.done());
  EXPECT_EQ(read.get().lease.remaining_ttl, 20);
}

}  // namespace
}  // namespace keelson::store
