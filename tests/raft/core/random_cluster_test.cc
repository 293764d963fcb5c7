// Clusters whose accidents a seed decides: nothing breaks the invariants of raft/core/invariants.h,
// and once all is well again every member catches up and serves. And that the invariants would
// tell.

#include <gtest/gtest.h>

#include <cstdlib>
#include <deque>
#include <string>

#include "tests/support/raft_cluster.h"
#include "tests/support/sanitizer.h"
#include "tests/support/seed.h"

namespace keelson::tests {
namespace {

constexpr uint64_t kTicks = 600;  // of accidents, for each cluster

struct Life {
  std::string complaint;
  RaftCluster::Counts counts;
  uint64_t digest;
};

Life live(uint64_t seed, RaftCluster::Options options = {}) {
  RaftCluster cluster(seed, std::move(options));
  std::string complaint = cluster.suffer(kTicks);
  if (complaint.empty()) complaint = cluster.heal();
  return {complaint, cluster.counts(), cluster.digest()};
}

// The last steps before the end, from a second run.
std::string last_steps(uint64_t seed) {
  std::deque<std::string> lines;
  live(seed, {.trace = [&](const std::string& line) {
         lines.push_back(line);
         if (lines.size() > 40) lines.pop_front();
       }});
  std::string out;
  for (const std::string& line : lines) out += line + "\n";
  return out;
}

// KEELSON_SEED replays one cluster, KEELSON_ROUNDS asks for that many, KEELSON_PROVE for 30,000.
uint64_t rounds() {
  if (const char* given = std::getenv("KEELSON_ROUNDS")) return std::stoull(given);
  if (std::getenv("KEELSON_SEED") != nullptr) return 1;
  return std::getenv("KEELSON_PROVE") != nullptr ? 30'000 : tests::scaled_rounds(300);
}

TEST(RandomCluster, KeepsTheInvariantsAndRecovers) {
  const uint64_t first = run_seed(), count = rounds();
  RaftCluster::Counts sum;
  for (uint64_t seed = first; seed < first + count; ++seed) {
    const Life life = live(seed);
    ASSERT_EQ(life.complaint, "") << last_steps(seed) << "\nKEELSON_SEED=" << seed
                                  << " build/release/tests/raft/core/raft_core_test"
                                     " --gtest_filter='RandomCluster.Keeps*'";
    sum.elections += life.counts.elections;
    sum.committed += life.counts.committed;
    sum.reads += life.counts.reads;
    sum.crashes += life.counts.crashes;
    sum.snapshots += life.counts.snapshots;
    sum.transfers += life.counts.transfers;
  }
  if (count < 100) return;
  // The clusters go where the rules are hard, and work all the same.
  EXPECT_GT(sum.elections, count * 5);
  EXPECT_GT(sum.committed, count * 100);
  EXPECT_GT(sum.reads, count * 30);
  EXPECT_GT(sum.crashes, count * 3);
  EXPECT_GT(sum.snapshots, count);
  EXPECT_GT(sum.transfers, count);
}

// heal() requires progress during a partial partition, which only pre-vote guarantees.
TEST(RandomCluster, KeepsTheInvariantsWithoutPreVote) {
  const uint64_t first = run_seed(), count = rounds();
  for (uint64_t seed = first; seed < first + count; seed += 3) {
    RaftCluster cluster(seed, {.pre_vote = false});
    ASSERT_EQ(cluster.suffer(kTicks), "") << "KEELSON_SEED=" << seed;
  }
}

TEST(RandomCluster, IsTheSameForTheSameSeed) {
  const uint64_t seed = run_seed();
  const Life once = live(seed), again = live(seed), other = live(seed + 1);
  EXPECT_EQ(once.digest, again.digest);
  EXPECT_EQ(once.counts.steps, again.counts.steps);
  EXPECT_NE(once.digest, other.digest);
}

class InjectedBugTest : public testing::TestWithParam<core::InjectedBug> {};

TEST_P(InjectedBugTest, IsNoticed) {
  const uint64_t first = run_seed();
  for (uint64_t seed = first; seed < first + 1000; ++seed) {
    if (!live(seed, {.injected_bug = GetParam()}).complaint.empty()) return;
  }
  FAIL() << "1000 clusters with the injected bug break no invariant";
}

using core::InjectedBug;
// The other bugs need a node or a WAL; tests/sim covers them.
INSTANTIATE_TEST_SUITE_P(
    All, InjectedBugTest,
    testing::Values(InjectedBug::kVoteForgotten, InjectedBug::kVoteForShorterLog,
                    InjectedBug::kOldTermCounted, InjectedBug::kUnsavedCounted,
                    InjectedBug::kUnsavedAcknowledged, InjectedBug::kCommitUnchecked,
                    InjectedBug::kNewerEntriesCut, InjectedBug::kReadUnconfirmed,
                    InjectedBug::kReadBeforeOwnEntry, InjectedBug::kChangesOverlap,
                    InjectedBug::kMembersNotRestored, InjectedBug::kStaleSaveCounted,
                    InjectedBug::kAppliedBeforeInstall, InjectedBug::kUnsyncedChangeApplied,
                    InjectedBug::kHeartbeatCommitsUnsaved),
    [](const auto& bug) { return "number" + std::to_string(static_cast<int>(bug.param)); });

}  // namespace
}  // namespace keelson::tests
