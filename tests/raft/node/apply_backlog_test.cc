// A follower that applies more slowly than the leader appends.
#include <gtest/gtest.h>

#include <string>

#include "api/base/random.h"
#include "raft/node/node.h"
#include "tests/raft/node/slow_application.h"
#include "tests/support/manual_clock.h"

namespace keelson::node {
namespace {

// The queue of committed entries grew until the process was killed.
TEST(ApplyBacklog, PausesAppendsUntilItIsApplied) {
  const std::string data(100, 'v');
  NodeOptions options;
  options.raft.self = MemberId(2);
  options.kept_bytes = 10 * data.size();
  core::ConfState members;
  members.voters = {1, 2, 3};
  core::RestoredState restored;
  restored.members = core::Members(members);
  SlowApplication application;
  tests::ManualClock clock;
  base::SeededRandom random(1);
  Node node(options, restored, {application, application, nullptr, clock, random});
  const auto append = [&](uint64_t first, uint64_t last, uint64_t commit) {
    for (uint64_t index = first; index <= last; ++index) {
      Inputs inputs;
      core::Message& message = inputs.messages.emplace_back();
      message.type = core::MessageType::kAppend;
      message.from = MemberId(1);
      message.to = MemberId(2);
      message.term = Term(1);
      message.log_term = Term(index == 1 ? 0 : 1);
      message.index = Index(index - 1);
      message.commit = Index(commit);
      message.entries.push_back({Term(1), Index(index), core::EntryType::kNormal, data});
      node.process(inputs);
    }
  };
  append(1, 50, 50);
  EXPECT_EQ(application.queued.value(), 11u);

  application.done = application.queued;
  append(12, 49, 11);
  append(50, 50, 50);
  EXPECT_EQ(application.queued.value(), 50u) << "uncommitted entries alone never pause appends";
}

}  // namespace
}  // namespace keelson::node
