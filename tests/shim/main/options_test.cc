// From the configuration to what a server is started with.
#include "shim/main/options.h"

#include <gtest/gtest.h>

#include "shim/main/discover.h"
#include "shim/main/network_options.h"
#include "shim/os/system.h"
#include "tests/shim/config/run.h"
#include "tests/support/quiet_logger.h"

namespace keelson::main {
namespace {

Startup startup_from(const std::vector<std::string>& flags, bool initialized = false) {
  const config::Outcome outcome = config::run({flags, {}, {}});
  EXPECT_EQ(outcome.exit_code, -1);
  return make_startup(outcome.config, initialized, {uint64_t{8} << 30, "machine"}, 1150).value();
}

std::vector<std::string> initial_members(const std::string& cluster, const std::string& state,
                                         bool initialized) {
  Startup startup =
      startup_from({"--name=a", "--listen-peer-urls=http://127.0.0.1:1",
                    "--initial-advertise-peer-urls=http://127.0.0.1:1",
                    "--initial-cluster=" + cluster, "--initial-cluster-state=" + state},
                   initialized);
  os::OpenSslDigests digests;
  tests::QuietLogger logger;
  EXPECT_EQ(discover(digests, logger, startup), absl::OkStatus());
  std::vector<std::string> out;
  for (const model::Member& member : startup.initial_members) out.push_back(member.name);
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

// The tests of each module show the effects.
TEST(Options, TuningFlagsReachTheirModules) {
  const Startup startup = startup_from(
      {"--initial-election-tick-advance", "--max-snapshots=2", "--raft-write-timeout=9s",
       "--feature-gates=SetMemberLocalAddr=true,PriorityRequest=true",
       "--initial-advertise-peer-urls=http://127.0.0.1:1,http://192.0.2.1:1"});
  EXPECT_TRUE(native_options(startup).initial_tick_advance);
  EXPECT_EQ(native_options(startup).max_snapshots, 2u);
  EXPECT_EQ(cluster_options(startup).io_timeouts.write, std::chrono::seconds(9));
  EXPECT_EQ(cluster_options(startup).local_address, "192.0.2.1");
  base::SeededRandom random(1);
  EXPECT_TRUE(store_options(startup, random).prioritize_revokes);
}

TEST(Options, SomeFlagsApplyOnlyIfSet) {
  const Startup startup = startup_from({"--endpoint=sqlite"});
  EXPECT_FALSE(native_options(startup).initial_tick_advance);
  EXPECT_EQ(native_options(startup).snapshot_count, 0u);
  base::SeededRandom random(1);
  EXPECT_EQ(store_options(startup, random).compaction_batch_limit, 0u);
  const auto [period, revisions, min_retain] = store_options(startup, random).retention;
  EXPECT_EQ(min_retain, 0);
}

TEST(Options, ClientsLeaveDescriptorsForTheLogAndTheMetrics) {
  Startup startup = startup_from({"--listen-metrics-urls=http://127.0.0.1:1"});
  startup.descriptor_limit = 1024;
  EXPECT_GE(server_options(startup).max_connections, 1024u - 150) << "etcd's, on any machine";
  EXPECT_LE(server_options(startup).max_connections, 1024u - 118 - 16);
  EXPECT_EQ(metrics_server_options(startup).max_connections, 16u);
}

// The resolver reads 127.1 as 127.0.0.1 without asking a name server.
TEST(Options, TheInitialClusterMayHaveAnotherNameOfTheAdvertisedAddress) {
  EXPECT_EQ(initial_members("a=http://127.1:1", "new", false), std::vector<std::string>{"a"});
}

}  // namespace
}  // namespace keelson::main
