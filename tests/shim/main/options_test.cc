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

// The resolver reads 127.1 as 127.0.0.1 without asking a name server.
TEST(Options, TheInitialClusterMayHaveAnotherNameOfTheAdvertisedAddress) {
  EXPECT_EQ(initial_members("a=http://127.1:1", "new", false), std::vector<std::string>{"a"});
}

}  // namespace
}  // namespace keelson::main
