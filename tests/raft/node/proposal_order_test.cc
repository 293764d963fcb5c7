// A follower whose leader changes while it has forwarded proposals.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <string>
#include <vector>

#include "api/base/random.h"
#include "raft/node/node.h"
#include "tests/raft/node/slow_application.h"
#include "tests/support/manual_clock.h"

namespace keelson::node {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

struct ProposalSink final : Network {
  void set_member(MemberId, std::vector<std::string>) override {}
  void remove_member(MemberId) override {}
  void send(std::vector<core::Message> messages) override {
    for (const core::Message& message : messages) {
      if (message.type != core::MessageType::kPropose) continue;
      for (const core::Entry& entry : message.entries) proposed.emplace_back(entry.data);
    }
  }
  void send_snapshot(OutgoingSnapshot) override {}
  void cancel_snapshots() override {}
  std::optional<base::MonotonicTime> active_since(MemberId) override { return std::nullopt; }
  bool accepts_term_bound(MemberId) override { return true; }

  std::vector<std::string> proposed;
};

class ProposalOrder : public testing::Test {
 protected:
  ProposalOrder() {
    NodeOptions options;
    options.raft.self = MemberId(3);
    core::ConfState members;
    members.voters = {1, 2, 3};
    core::RestoredState restored;
    restored.members = core::Members(members);
    node_.emplace(options, restored,
                  NodeDependencies{application_, application_, &network_, clock_, random_});
  }

  void propose(ProposalId id, const std::string& data) {
    Inputs inputs;
    inputs.proposals.push_back({id, core::EntryType::kNormal, data});
    node_->process(inputs);
  }
  // Member 1 leads in term 1, and member 2 in term 2.
  void heartbeat(uint64_t term) {
    Inputs inputs;
    inputs.messages.push_back(from_leader(core::MessageType::kHeartbeat, term));
    node_->process(inputs);
  }
  void commit(uint64_t term, const std::string& data) {
    const core::Position last = node_->raft().log().last();
    Inputs inputs;
    core::Message& append =
        inputs.messages.emplace_back(from_leader(core::MessageType::kAppend, term));
    append.index = last.index;
    append.log_term = last.term;
    append.commit = last.index.next();
    append.entries.push_back({Term(term), last.index.next(), {}, kept_.emplace_back(data)});
    node_->process(inputs);
  }
  std::vector<std::string> take_proposed() { return std::exchange(network_.proposed, {}); }

  SlowApplication application_;
  tests::ManualClock clock_;

 private:
  static core::Message from_leader(core::MessageType type, uint64_t term) {
    core::Message message = core::make_message(type, MemberId(3));
    message.from = MemberId(term);
    message.term = Term(term);
    return message;
  }

  ProposalSink network_;
  base::SeededRandom random_{1};
  std::deque<std::string> kept_;
  std::optional<Node> node_;
};

// The put went to the new leader at once, and the lost delete then removed its value.
TEST_F(ProposalOrder, ALaterProposalWaitsForTheLostOnes) {
  heartbeat(1);
  propose(1, "delete");
  propose(2, "compact");
  EXPECT_THAT(take_proposed(), ElementsAre("delete", "compact"));
  heartbeat(2);
  propose(3, "put");
  EXPECT_THAT(take_proposed(), IsEmpty());
  commit(2, "");
  EXPECT_THAT(take_proposed(), ElementsAre("delete", "compact", "put"));
  EXPECT_THAT(application_.refused, IsEmpty());
}

TEST_F(ProposalOrder, AProposalThatHasCommittedIsNotRepeated) {
  heartbeat(1);
  propose(1, "first");
  propose(2, "second");
  take_proposed();
  commit(1, "first");
  commit(2, "");
  EXPECT_THAT(take_proposed(), ElementsAre("second"));
}

TEST_F(ProposalOrder, ALostProposalDoesNotFollowALaterOneThatHasCommitted) {
  heartbeat(1);
  propose(1, "delete");
  propose(2, "put");
  take_proposed();
  commit(1, "put");
  commit(2, "");
  EXPECT_THAT(take_proposed(), IsEmpty());
  EXPECT_THAT(application_.refused, ElementsAre(1));
}

TEST_F(ProposalOrder, AnAbandonedProposalIsNotRepeated) {
  heartbeat(1);
  propose(1, "delete");
  propose(2, "compact");
  take_proposed();
  application_.abandoned = {1};
  commit(2, "");
  EXPECT_THAT(take_proposed(), ElementsAre("compact"));
  EXPECT_THAT(application_.refused, ElementsAre(1));
}

TEST_F(ProposalOrder, AProposalThatIsAbandonedWithoutALeaderIsNeverSent) {
  propose(1, "delete");
  propose(2, "compact");
  clock_.advance(std::chrono::milliseconds(300));
  application_.abandoned = {1};
  heartbeat(1);
  EXPECT_THAT(take_proposed(), ElementsAre("compact"));
  EXPECT_THAT(application_.refused, ElementsAre(1));
}

}  // namespace
}  // namespace keelson::node
