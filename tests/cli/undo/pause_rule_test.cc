// When an undo takes the Lease of the controllers, and when a write survives a change of its key.
#include "cli/undo/live/pause_rule.h"

#include <gmock/gmock.h>

#include "cli/undo/live/step_writer.h"
#include "tests/cli/undo/objects.h"

namespace keelson::undo {
namespace {

PauseEvidence ordinary_cluster() {
  const absl::Time now = absl::FromUnixSeconds(1'800'000'000);
  const kubernetes::LeaderRecord record{"node-1_abc", absl::Seconds(15), now - absl::Seconds(2)};
  return {.has_lease = true, .record = record, .node = "rke2.io/node-args", .now = now};
}

TEST(PauseRuleTest, PausesALeaderAndOneThatAKubeletIsAboutToRestart) {
  PauseEvidence evidence = ordinary_cluster();
  EXPECT_TRUE(judge_pause(evidence).ok());
  for (const char* holder : {"", "keelson-undo_dead"}) {
    evidence.record = {holder, absl::Seconds(15), evidence.now - absl::Minutes(6)};
    EXPECT_TRUE(judge_pause(evidence).ok()) << holder;
  }
}

TEST(PauseRuleTest, OtherwiseSaysWhatToStop) {
  const std::pair<const char*, void (*)(PauseEvidence&)> cases[] = {
      {"Stop k3s", [](PauseEvidence& each) { each.node = "..k3s.io/node-args.."; }},
      {"Stop MicroK8s", [](PauseEvidence& each) { each.node = "microk8s.io/cluster"; }},
      {"has no Lease", [](PauseEvidence& each) { each = {}; }},
      {"--encryption-provider-config", [](PauseEvidence& each) { each.record.reset(); }},
      {"coordinated", [](PauseEvidence& each) { each.record->coordinated = true; }},
      {"another undo", [](PauseEvidence& each) { each.other_undo_runs = true; }},
      {"nobody renews", [](PauseEvidence& each) { each.now += absl::Hours(1); }}};
  for (const auto& [message, change] : cases) {
    PauseEvidence evidence = ordinary_cluster();
    change(evidence);
    EXPECT_THAT(base::error_text(judge_pause(evidence)), ::testing::HasSubstr(message));
  }
}

TEST(PauseRuleTest, ControllersThatRenewTheirLeaseAreNotStopped) {
  PauseEvidence evidence = ordinary_cluster();
  EXPECT_FALSE(judge_stopped(evidence).ok());
  evidence.now += absl::Seconds(13);
  EXPECT_TRUE(judge_stopped(evidence).ok());
  EXPECT_TRUE(judge_stopped({}).ok());
}

TEST(StepWriterTest, OnlyAChangeOfStatusKeepsAWritePlanned) {
  const Stored web("Deployment", "deployments/shop/web");
  const auto survives = [&](Action action, const Stored& now) {
    const Entry current = entry_of(now.key(), now.value());
    return is_still_planned({{web.key(), action}, entry_of(web.key(), web.value()), ""}, &current);
  };
  EXPECT_TRUE(survives(Action::kReplace, web.with("/status/replicas", 1)));
  EXPECT_FALSE(survives(Action::kReplace, web.with("/spec/replicas", 1)));
  EXPECT_FALSE(survives(Action::kRemove, web.finalizer("a")));
  EXPECT_TRUE(survives(Action::kRevive, web.finalizer("a")));
  EXPECT_FALSE(survives(Action::kRevive, web.uid("2")));
}

TEST(StepWriterTest, AKeyThatAClientTakesMeanwhileIsNotReplaced) {
  Entry current = entry_of("leader", "b");
  const Write write{{"leader", Action::kReplace}, entry_of("leader", "a"), ""};
  EXPECT_TRUE(is_still_planned(write, &current));
  current.lease = 7;
  EXPECT_FALSE(is_still_planned(write, &current));
}

}  // namespace
}  // namespace keelson::undo
