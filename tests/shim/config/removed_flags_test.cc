// The flags of etcd 3.5 and 3.6. compat/flags checks the list against the real programs.
#include "shim/config/removed_flags.h"

#include <gtest/gtest.h>

#include <map>

#include "tests/shim/config/run.h"

namespace keelson::config {
namespace {

TEST(RemovedFlags, EverySourceSetsTheSuccessor) {
  const std::map<std::string, std::string> gates = {
      {"compact-hash-check-enabled", "CompactHashCheck"},
      {"enable-lease-checkpoint", "LeaseCheckpoint"},
      {"enable-lease-checkpoint-persist", "LeaseCheckpointPersist"},
      {"initial-corrupt-check", "InitialCorruptCheck"},
      {"stop-grpc-service-on-defrag", "StopGRPCServiceOnDefrag"},
      {"txn-mode-write-with-shared-buffer", "TxnModeWriteWithSharedBuffer"}};
  for (const FlagSpec& spec : removed_flags()) {
    if (spec.handling != Handling::kRenamed) continue;
    const std::string name(spec.name), suffix = name.substr(name.find('-') + 1);
    const bool gate = gates.contains(suffix);
    std::string value = spec.type == FlagType::kString ? "x" : "7";
    if (spec.type == FlagType::kBool) value = gate ? "false" : "true";
    if (spec.type == FlagType::kDuration) value += "s";
    const std::string yaml = std::string(spec.yaml) + ": " + value;
    for (const Outcome& outcome : {run({{"--" + name + "=" + value}, {}, ""}),
                                   run({{}, {{env_name(name), value}}, ""}), from_file(yaml)}) {
      ASSERT_EQ(outcome.exit_code, -1) << name;
      EXPECT_TRUE(has_note(outcome, "flag is deprecated; etcd 3.7 does not accept it", name));
      EXPECT_EQ(outcome.config.values.text(gate ? "feature-gates" : suffix),
                gate ? gates.at(suffix) + "=false" : value);
    }
  }
}

TEST(RemovedFlags, GatesAccumulate) {
  const Outcome outcome =
      run({{"--experimental-initial-corrupt-check", "--feature-gates=LeaseCheckpoint=true",
            "--feature-gates=PriorityRequest=true"},
           {},
           ""});
  for (const char* gate : {"InitialCorruptCheck", "LeaseCheckpoint", "PriorityRequest"}) {
    EXPECT_TRUE(outcome.config.gate(gate)) << gate;
  }
}

TEST(RemovedFlags, VariablesAndKeysNeverPreventAStart) {
  for (const Outcome& outcome :
       {run({{"--corrupt-check-time=1s"}, {{"ETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME", "2s"}}, ""}),
        run({{"--corrupt-check-time=1s"}, {{"ETCD_PROXY", "on"}}, ""}),
        from_file("corrupt-check-time: 1000000000\nexperimental-memory-mlock: 5")}) {
    ASSERT_EQ(outcome.exit_code, -1);
    EXPECT_EQ(outcome.config.values.text("corrupt-check-time"), "1s");
    EXPECT_TRUE(outcome.notes.back().message.starts_with("ignoring all variables and keys"));
  }
}

TEST(RemovedFlags, TooSmallNumberCostsOnlyItsOwnKey) {
  const Outcome outcome =
      from_file("experimental-corrupt-check-time: 5\nexperimental-compaction-batch-limit: 3");
  ASSERT_EQ(outcome.exit_code, -1);
  EXPECT_EQ(outcome.config.values.text("compaction-batch-limit"), "3");
  EXPECT_TRUE(has_note(outcome, "key in the configuration file is ignored",
                       "experimental-corrupt-check-time"));
}

}  // namespace
}  // namespace keelson::config
