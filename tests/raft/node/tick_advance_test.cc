// --initial-election-tick-advance.
#include <gtest/gtest.h>

#include "api/base/random.h"
#include "raft/node/node.h"
#include "tests/raft/node/slow_application.h"
#include "tests/support/manual_clock.h"

namespace keelson::node {
namespace {

struct SilentNetwork final : Network {
  void set_member(MemberId, std::vector<std::string>) override {}
  void remove_member(MemberId) override {}
  void send(std::vector<core::Message>) override {}
  void send_snapshot(OutgoingSnapshot) override {}
  void cancel_snapshots() override {}
  std::optional<base::MonotonicTime> active_since(MemberId) override { return since; }

  std::optional<base::MonotonicTime> since;
};

int ticks_until_campaign(bool advance, bool connected) {
  NodeOptions options;
  options.raft.self = MemberId(2);
  options.initial_tick_advance = advance;
  core::ConfState members;
  members.voters = {1, 2, 3};
  core::RestoredState restored;
  restored.members = core::Members(members);
  SlowApplication application;
  tests::ManualClock clock;
  SilentNetwork network;
  if (connected) network.since = clock.now();
  base::SeededRandom random(1);
  Node node(options, restored, {application, application, &network, clock, random});
  int ticks = 0;
  for (Inputs none; ticks < 100 && node.raft().role() == core::Role::kFollower; ++ticks) {
    clock.advance(options.tick);
    node.process(none);
  }
  return ticks;
}

TEST(TickAdvance, ShortensTheFirstTimeoutOnceAQuorumIsConnected) {
  const int usual = ticks_until_campaign(false, true);
  EXPECT_EQ(ticks_until_campaign(true, true), usual - 8);
  EXPECT_EQ(ticks_until_campaign(true, false), usual);
}

}  // namespace
}  // namespace keelson::node
