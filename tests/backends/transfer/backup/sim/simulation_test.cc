// The archivers of several members keep their invariants under random faults, and the checks notice
// each injected bug. KEELSON_SEED and KEELSON_SEEDS choose the first seed and the number of seeds.
#include <gtest/gtest.h>

#include <cstdlib>
#include <string>

#include "tests/backends/transfer/backup/sim/world.h"
#include "tests/sim/first_seed.h"
#include "tests/support/sanitizer.h"

namespace keelson::backup::sim {
namespace {

TEST(BackupSimulation, KeepsTheInvariants) {
  const char* wanted = std::getenv("KEELSON_SEEDS");
  const uint64_t first = keelson::sim::first_seed();
  const uint64_t count = wanted != nullptr ? std::stoull(wanted) : tests::scaled_rounds(200);
  for (uint64_t seed = first; seed < first + count; ++seed) {
    const Outcome outcome = World(seed, InjectedBug::kNone).run();
    EXPECT_EQ(outcome.violation, "") << "KEELSON_SEEDS=1 KEELSON_SEED=" << seed << "\n"
                                     << (count == 1 ? outcome.trace : "");
  }
}

// A member left a peer's timeline unconfirmed, and wrote its parent beside it until it restarted.
TEST(BackupSimulation, AMemberReturnsToATimelineThatProvesToBeItsOwn) {
  EXPECT_EQ(World(2640, InjectedBug::kNone).run().violation, "");
}

TEST(BackupSimulation, ASeedReplays) {
  EXPECT_EQ(World(7, InjectedBug::kNone).run().trace, World(7, InjectedBug::kNone).run().trace);
}

TEST(BackupSimulation, InjectedBugsAreCaught) {
  using enum InjectedBug;
  for (const auto& [bug, invariant] : {std::pair(kHistoryIgnored, "B1"),
                                       {kCopyConfirmed, "B2"},
                                       {kClaimsIgnored, "B3"},
                                       {kNoTakeoverDelay, "B4"},
                                       {kWriterStays, "B5"},
                                       {kFutureHeadExtended, "B6"},
                                       {kLastChangesDropped, "B7"},
                                       {kLateHeadTrusted, "B8"},
                                       {kLateHeadTrusted, "B9"}}) {
    constexpr uint64_t kMaxSeeds = 1000;
    uint64_t seed = 1;
    while (seed < kMaxSeeds && !World(seed, bug).run().violation.starts_with(invariant)) ++seed;
    EXPECT_LT(seed, kMaxSeeds) << invariant;
  }
}

}  // namespace
}  // namespace keelson::backup::sim
