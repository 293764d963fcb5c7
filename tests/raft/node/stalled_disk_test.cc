// One of three members, at first the leader, whose own disk or whose followers' disks stand still.
#include <gtest/gtest.h>

#include <string>

#include "api/base/random.h"
#include "raft/node/node.h"
#include "tests/raft/node/slow_application.h"
#include "tests/support/manual_clock.h"

namespace keelson::node {
namespace {

class StalledDisk : public testing::Test {
 protected:
  using Type = core::MessageType;

  StalledDisk() {
    NodeOptions options;
    options.raft.self = MemberId(1);
    options.raft.pre_vote = false;
    options.kept_bytes = 250;
    core::ConfState members;
    members.voters = {1, 2, 3};
    core::RestoredState restored;
    restored.members = core::Members(members);
    node_ = std::make_unique<Node>(
        options, restored, NodeDependencies{application_, application_, nullptr, clock_, random_});
    node_->campaign();
    followers_send(Type::kVoteResponse);
    followers_send(Type::kAppendResponse);
  }

  void followers_send(
      Type type, Task task = [] {}) {
    Inputs inputs;
    inputs.tasks.push_back(std::move(task));
    for (const uint64_t from : {2, 3}) {
      core::Message& message = inputs.messages.emplace_back(core::make_message(type, MemberId(1)));
      message.from = MemberId(from);
      message.term = Term(1);
      message.index = Index(last());
      if (type == Type::kPropose) message.entries.push_back({{}, {}, {}, "forwarded"});
    }
    node_->process(inputs);
  }
  void propose(core::EntryType type = core::EntryType::kNormal) {
    Inputs inputs;
    inputs.proposals.push_back({0, type, std::string(100, 'v')});
    node_->process(inputs);
  }
  // Member 2 leads in term 2, and sends an entry of 100 bytes.
  void successor_appends(uint64_t after, Term term_before, uint64_t commit) {
    static const std::string data(100, 'v');
    Inputs inputs;
    core::Message& append =
        inputs.messages.emplace_back(core::make_message(Type::kAppend, MemberId(1)));
    append.from = MemberId(2);
    append.term = Term(2);
    append.index = Index(after);
    append.log_term = term_before;
    append.commit = Index(commit);
    append.entries.push_back({Term(2), Index(after + 1), {}, data});
    node_->process(inputs);
  }
  void pass_ticks(int ticks) {
    for (; ticks > 0; --ticks) {
      clock_.advance(NodeOptions().tick);
      followers_send(Type::kHeartbeatResponse);
    }
  }
  uint64_t last() const { return node_->raft().log().last().index.value(); }

  SlowApplication application_;
  tests::ManualClock clock_;
  base::SeededRandom random_{1};
  std::unique_ptr<Node> node_;
};

TEST_F(StalledDisk, ProposalsWaitForRoomWhileHeartbeatsGoOn) {
  application_.space = Space::kNotYet;
  propose();
  followers_send(Type::kPropose);
  pass_ticks(30);
  EXPECT_EQ(last(), 1u);
  EXPECT_EQ(application_.leader, MemberId(1));
  EXPECT_TRUE(node_->clients_wait_for_disk());
  application_.space = Space::kEnough;
  pass_ticks(1);
  EXPECT_EQ(last(), 4u);
  EXPECT_FALSE(node_->clients_wait_for_disk());
}

// Otherwise the leader would take a stall of all disks for its own, and hand over.
TEST_F(StalledDisk, AnEmptyEntryOvertakesAProposalThatWaitsForRoom) {
  application_.room = 50;
  propose();
  node_->propose({});
  pass_ticks(1);
  EXPECT_EQ(last(), 2u);
  EXPECT_EQ(node_->queued_bytes(), 100u);
  EXPECT_TRUE(node_->clients_wait_for_disk());
}

TEST_F(StalledDisk, UncommittedEntriesAreBounded) {
  for (int i = 0; i < 10; ++i) propose();
  EXPECT_EQ(last(), 4u);
  EXPECT_EQ(node_->queued_bytes(), 700u);
  EXPECT_FALSE(node_->clients_wait_for_disk());
  for (int i = 0; i < 7; ++i) followers_send(Type::kAppendResponse);
  EXPECT_EQ(last(), 11u);
}

TEST_F(StalledDisk, WaitingAppendsAreBounded) {
  successor_appends(1, Term(1), 1);
  application_.done = Index(1);
  application_.space = Space::kNotYet;
  for (uint64_t after = 2; after < 20; ++after) successor_appends(after, Term(2), 1);
  EXPECT_EQ(last(), 2u);
  application_.space = Space::kEnough;
  pass_ticks(1);
  EXPECT_EQ(last(), 6u);
}

// After a crash this member would be in term 1 again, where entry 2 is not known to be committed.
TEST_F(StalledDisk, ACommitIsDurableOnlyWithItsTerm) {
  propose();
  application_.stalled = true;
  successor_appends(2, Term(1), 3);
  EXPECT_EQ(application_.queued, Index(3));
  EXPECT_EQ(node_->raft().saved_index(), Index(2));
  EXPECT_EQ(core::durable_commit(node_->raft()), Index(1));
  application_.stalled = false;
  pass_ticks(1);
  EXPECT_EQ(core::durable_commit(node_->raft()), Index(3));
}

TEST_F(StalledDisk, ForwardedProposalsOutlastAFailedTransfer) {
  node_->transfer_leadership(MemberId(2), [](TransferResult) {});
  followers_send(Type::kPropose);
  EXPECT_EQ(last(), 1u);
  pass_ticks(10);
  EXPECT_EQ(last(), 3u);
}

// A task runs between the commit and the delivery, which passed for a wait and caused a handover.
TEST_F(StalledDisk, ClientsDoNotWaitForOrdinaryEntries) {
  application_.stalled = true;
  propose();
  bool wait = true;
  followers_send(Type::kAppendResponse, [&] { wait = node_->clients_wait_for_disk(); });
  EXPECT_FALSE(wait);
}

// A follower had applied the first change and responded, and the leader discarded the second.
TEST_F(StalledDisk, TheNextChangeWaitsForThePreviousOne) {
  application_.stalled = true;
  propose(core::EntryType::kConfChange);
  followers_send(Type::kAppendResponse);
  propose(core::EntryType::kConfChange);
  application_.stalled = false;
  pass_ticks(1);
  ASSERT_EQ(last(), 3u);
  EXPECT_EQ(node_->raft().log().at(Index(3)).type, core::EntryType::kConfChange);
}

// Only a store that leads lets leases expire.
TEST_F(StalledDisk, TheStoreDoesNotLeadWhileAChangeHoldsUpEntries) {
  application_.stalled = true;
  propose();
  followers_send(Type::kAppendResponse);
  pass_ticks(30);
  EXPECT_EQ(application_.queued, Index(2));
  EXPECT_EQ(application_.leader, MemberId(1));
  propose(core::EntryType::kConfChange);
  followers_send(Type::kAppendResponse);
  pass_ticks(10);
  EXPECT_EQ(application_.queued, Index(2));
  EXPECT_EQ(application_.leader, MemberId());
  application_.stalled = false;
  pass_ticks(1);
  EXPECT_EQ(application_.queued, Index(3));
  EXPECT_EQ(application_.leader, MemberId(1));
}

}  // namespace
}  // namespace keelson::node
