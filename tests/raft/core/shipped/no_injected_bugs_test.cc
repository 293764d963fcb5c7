// The raft_core library that the server links ignores injected bugs. random_cluster_test.cc shows
// that the same settings break the invariants in raft_core_with_bugs.

#include <gtest/gtest.h>

#include "raft/core/injected_bug.h"
#include "tests/support/raft_cluster.h"
#include "tests/support/seed.h"

namespace keelson::tests {
namespace {

// A digest of the messages in a simulated cluster under random faults.
uint64_t digest_with(core::InjectedBug bug, uint64_t seed) {
  RaftCluster cluster(seed, {.injected_bug = bug});
  EXPECT_EQ(cluster.suffer(600), "");
  return cluster.digest();
}

TEST(ShippedRaft, IgnoresInjectedBugs) {
  const uint64_t first = run_seed();
  for (uint64_t seed = first; seed < first + 2; ++seed) {
    const uint64_t expected = digest_with(core::InjectedBug::kNone, seed);
    for (int bug = 1; bug <= static_cast<int>(core::InjectedBug::kHeartbeatCommitsUnsaved); ++bug) {
      EXPECT_EQ(digest_with(static_cast<core::InjectedBug>(bug), seed), expected) << "bug " << bug;
    }
  }
}

}  // namespace
}  // namespace keelson::tests
