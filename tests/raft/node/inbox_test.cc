// The inbox of a node that takes no input for a long time, as while it loads a snapshot.
#include "raft/node/inbox.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace keelson::node {
namespace {

TEST(Inbox, HeartbeatsDoNotPileUp) {
  Inbox inbox([] {});
  for (uint64_t i = 1; i <= 100'000; ++i) {
    const auto type = i % 10'000 == 1 ? core::MessageType::kAppend : core::MessageType::kHeartbeat;
    core::Message message = core::make_message(type, MemberId(1));
    message.commit = Index(i);
    inbox.receive(std::move(message));
  }
  Inputs inputs;
  inbox.take(inputs);
  EXPECT_LT(inputs.messages.size(), 2000u);
  EXPECT_EQ(inputs.messages.back().commit, Index(100'000));
  EXPECT_EQ(std::ranges::count(inputs.messages, core::MessageType::kAppend, &core::Message::type),
            10);
}

}  // namespace
}  // namespace keelson::node
