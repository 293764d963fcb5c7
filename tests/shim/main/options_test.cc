// From the configuration to what a server is started with.
#include "shim/main/options.h"

#include <gtest/gtest.h>

#include "shim/main/discover.h"
#include "shim/os/system.h"
#include "tests/shim/config/run.h"
#include "tests/support/quiet_logger.h"

namespace keelson::main {
namespace {

std::vector<std::string> initial_members(const std::string& cluster, const std::string& state,
                                         bool initialized) {
  const config::Outcome outcome =
      config::run({{"--name=a", "--listen-peer-urls=http://127.0.0.1:1",
                    "--initial-advertise-peer-urls=http://127.0.0.1:1",
                    "--initial-cluster=" + cluster, "--initial-cluster-state=" + state},
                   {},
                   {}});
  EXPECT_EQ(outcome.exit_code, -1);
  ServeOptions options;
  EXPECT_EQ(serve_options(outcome.config, initialized, {uint64_t{8} << 30, "machine"}, options),
            "");
  os::OpenSslDigests digests;
  tests::QuietLogger logger;
  EXPECT_EQ(discover(outcome.config, digests, logger, options), absl::OkStatus());
  std::vector<std::string> out;
  for (const model::Member& member : options.initial_members) out.push_back(member.name);
  return out;
}

// With no entry in its log, a member whose first start was killed waited for others who had none
// either, since it was told the members only once.
TEST(Options, TheFirstMembersAreKnownAtLaterStarts) {
  const std::string two = "a=http://127.0.0.1:1,b=http://127.0.0.1:2";
  EXPECT_EQ(initial_members(two, "new", false), (std::vector<std::string>{"a", "b"}));
  EXPECT_EQ(initial_members(two, "new", true), (std::vector<std::string>{"a", "b"}));
  // Then the log counts alone: members may have come and gone since.
  EXPECT_TRUE(initial_members("c=http://127.0.0.1:3", "new", true).empty());
  EXPECT_TRUE(initial_members(two, "existing", true).empty());
}

ServeOptions options_from_flags(const std::vector<std::string>& flags) {
  const config::Outcome outcome = config::run({flags, {}, {}});
  EXPECT_EQ(outcome.exit_code, -1);
  ServeOptions options;
  EXPECT_EQ(serve_options(outcome.config, false, {uint64_t{8} << 30, "machine"}, options), "");
  return options;
}

// The tests of each module show the effects.
TEST(Options, TuningFlagsReachTheirModules) {
  const ServeOptions options = options_from_flags(
      {"--initial-election-tick-advance", "--max-snapshots=2", "--raft-write-timeout=9s",
       "--feature-gates=SetMemberLocalAddr=true,PriorityRequest=true",
       "--initial-advertise-peer-urls=http://127.0.0.1:1,http://192.0.2.1:1"});
  EXPECT_TRUE(native_options(options).initial_tick_advance);
  EXPECT_EQ(native_options(options).max_snapshots, 2u);
  EXPECT_EQ(cluster_options(options).io_timeouts.write, std::chrono::seconds(9));
  EXPECT_EQ(cluster_options(options).local_address, "192.0.2.1");
  base::SeededRandom random(1);
  store::StoreOptions tuned;
  tune_store(options, random, tuned);
  EXPECT_TRUE(tuned.prioritize_revokes);
}

TEST(Options, SomeFlagsApplyOnlyIfSet) {
  const ServeOptions options = options_from_flags({"--endpoint=sqlite"});
  EXPECT_FALSE(options.raft.initial_tick_advance);
  EXPECT_EQ(options.raft.snapshot_count, 0u);
  EXPECT_EQ(options.compaction.batch_limit, 0u);
  EXPECT_EQ(options.compaction.min_retain, 0);
  EXPECT_EQ(options.status_version, base::kEtcdVersion);
}

// The resolver reads 127.1 as 127.0.0.1 without asking a name server.
TEST(Options, TheInitialClusterMayHaveAnotherNameOfTheAdvertisedAddress) {
  EXPECT_EQ(initial_members("a=http://127.1:1", "new", false), std::vector<std::string>{"a"});
}

}  // namespace
}  // namespace keelson::main
