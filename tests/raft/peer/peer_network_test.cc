// Members that talk to each other over real sockets.
#include "raft/peer/peer_network.h"

#include <gtest/gtest.h>

#include <thread>

#include "tests/raft/peer/closed_port.h"
#include "tests/raft/peer/test_member.h"

namespace keelson::peer {
namespace {

using Type = core::MessageType;

TEST(PeerNetwork, TakesWhatIsSentBeforeThereAreStreams) {
  TestMember a(1), b(2);
  b.know(a);
  a.know(b);
  a.network().send({message(Type::kHeartbeat, a, b, 7)});
  ASSERT_TRUE(b.node.wait_messages(1));
  EXPECT_TRUE(b.node.messages[0] == message(Type::kHeartbeat, a, b, 7));
}

// Without a stream, and then with one. Proposals to a leader that has died are still bound.
TEST(PeerNetwork, CarriesTermBoundProposals) {
  TestMember a(1);
  auto b = std::make_unique<TestMember>(2);
  a.know(*b);
  core::Message proposal = message(Type::kPropose, a, *b, 0);
  proposal.log_term = Term(5);
  a.network().send({proposal});
  ASSERT_TRUE(b->node.wait_messages(1));
  EXPECT_FALSE(a.network().accepts_term_bound(MemberId(2)));
  b->know(a);
  ASSERT_TRUE(tests::eventually([&] { return a.network().accepts_term_bound(MemberId(2)); }));
  a.network().send({proposal});
  ASSERT_TRUE(b->node.wait_messages(2));
  EXPECT_TRUE(b->node.messages[0] == proposal && b->node.messages[1] == proposal);
  b.reset();
  ASSERT_TRUE(a.hears(TestMember(2), false));
  EXPECT_TRUE(a.network().accepts_term_bound(MemberId(2)));
}

// Both directions, both streams, each in its order.
TEST(PeerNetwork, KeepsTheOrderOfAStream) {
  TestMember a(1), b(2);
  a.know(b);
  b.know(a);
  // Until both streams are open, messages take other routes and may overtake each other.
  ASSERT_TRUE(a.reads_both_streams() && b.reads_both_streams());
  constexpr uint64_t kCount = 2000;
  const auto owner = std::make_shared<const std::string>(5000, 'd');
  for (uint64_t i = 1; i <= kCount; ++i) {
    core::Message append = message(Type::kAppend, a, b, i);
    append.log_term = Term(1);
    append.index = Index(i - 1);
    append.entries.push_back({Term(1), Index(i), core::EntryType::kNormal,
                              std::string_view(*owner).substr(0, i % owner->size()), false, owner});
    a.network().send({std::move(append), message(Type::kHeartbeat, a, b, i)});
    b.network().send({message(Type::kAppendResponse, b, a, i)});
  }
  ASSERT_TRUE(b.node.wait_messages(2 * kCount) && a.node.wait_messages(kCount));
  uint64_t appends = 0, heartbeats = 0, replies = 0;
  const auto is_next = [](const core::Message& one, uint64_t& count) {
    return one.commit == Index(++count);
  };
  for (const core::Message& one : b.node.messages) {
    ASSERT_TRUE(is_next(one, one.type == Type::kAppend ? appends : heartbeats));
    if (one.type != Type::kAppend) continue;
    ASSERT_EQ(one.entries.at(0).data.size(), appends % 5000);
  }
  for (const core::Message& one : a.node.messages) ASSERT_TRUE(is_next(one, replies));
}

TEST(PeerNetwork, FindsAMemberThatComesBack) {
  TestMember a(1);
  auto b = std::make_unique<TestMember>(2);
  const uint16_t port = b->port();
  a.know(*b);
  b->know(a);
  // Only the end of a stream that it writes tells a member that the other is unreachable.
  ASSERT_TRUE(a.reads_both_streams() && b->reads_both_streams());
  const TestMember elsewhere(2);
  b.reset();
  ASSERT_TRUE(a.hears(elsewhere, false));
  EXPECT_TRUE(a.node.wait([&] { return !a.node.unreachable.empty(); }));
  b = std::make_unique<TestMember>(2, kCluster, port);
  b->know(a);
  ASSERT_TRUE(a.hears(*b) && b->reads_both_streams());
  a.network().send({message(Type::kHeartbeat, a, *b, 1)});
  EXPECT_TRUE(b->node.wait_messages(1));
}

TEST(PeerNetwork, TriesAllUrlsOfAMember) {
  const ClosedPort closed, also_closed;
  TestMember a(1), b(2);
  b.know(a);
  a.network().set_member(b.id(), {closed.url(), b.url(), also_closed.url(), "wrong"});
  EXPECT_TRUE(a.hears(b));
}

TEST(PeerNetwork, FollowsAMemberToAnotherUrl) {
  const ClosedPort closed;
  TestMember a(1), b(2);
  a.network().set_member(b.id(), {closed.url()});
  a.network().send({message(Type::kHeartbeat, a, b, 1)});
  ASSERT_TRUE(a.node.wait([&] { return !a.node.unreachable.empty(); }));
  EXPECT_FALSE(a.network().active_since(b.id()));
  b.know(a);
  a.know(b);
  EXPECT_TRUE(a.hears(b));
}

// It is told so by the others, who do not hear it any more.
TEST(PeerNetwork, ARemovedMemberIsToldSo) {
  TestMember a(1), b(2);
  a.know(b);
  b.know(a);
  ASSERT_TRUE(a.reads_both_streams() && b.reads_both_streams());
  a.network().remove_member(b.id());
  EXPECT_TRUE(b.node.wait([&] { return b.node.removals > 0; }));
  a.know(b);
  // The two streams report one failure each as they close. Any more are rejected messages.
  size_t failures = 0;
  for (int i = 0; i < 2000 && failures <= 2; ++i) {
    b.network().send({message(Type::kHeartbeat, b, a, 1)});
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
    b.node.wait([&] { return failures = b.node.unreachable.size(), true; });
  }
  EXPECT_GT(failures, 2u);
  EXPECT_FALSE(a.network().active_since(b.id()));
  EXPECT_TRUE(a.node.wait([&] { return a.node.messages.empty(); }));
}

// The leader of a cluster that this member has just joined is not known to it, and yet has to be
// answered: it is what brings the members along.
TEST(PeerNetwork, AnswersWhoItDoesNotKnow) {
  TestMember leader(1), joiner(2);
  leader.know(joiner);
  leader.network().send({message(Type::kHeartbeat, leader, joiner, 1)});
  ASSERT_TRUE(joiner.node.wait_messages(1));
  joiner.network().send({message(Type::kHeartbeatResponse, joiner, leader, 2)});
  EXPECT_TRUE(leader.node.wait_messages(1));
  joiner.know(leader);
  EXPECT_TRUE(joiner.hears(leader));
}

TEST(PeerNetwork, MembersOfAnotherClusterDoNotMeet) {
  TestMember a(1), b(2, ClusterId(0xc2));
  a.know(b);
  b.know(a);
  a.network().send({message(Type::kHeartbeat, a, b, 1)});
  ASSERT_TRUE(a.node.wait([&] { return !a.node.unreachable.empty(); }));
  EXPECT_TRUE(b.node.messages.empty());
  EXPECT_FALSE(a.network().active_since(b.id()));
}

}  // namespace
}  // namespace keelson::peer
