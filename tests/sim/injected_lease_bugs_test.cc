// The leader once served a forwarded TimeToLive from whatever it had applied, and reported a new
// lease as missing. With that bug injected, the lease checker must report it; a crash fails the
// test.
#include <gtest/gtest.h>

#include <string>

#include "tests/sim/first_seed.h"
#include "tests/sim/life.h"

namespace keelson::sim {
namespace {

TEST(InjectedLeaseBug, TheCheckerCatchesAReadWithoutABarrier) {
  const uint64_t first = first_seed();
  for (uint64_t seed = first; seed < first + 100; ++seed) {
    const std::string fault = live(seed, {.bugs = {.stale_lease_reads = true}}).fault;
    if (!fault.ends_with("exists and was reported missing")) continue;
    EXPECT_EQ(live(seed).fault, "") << "seed " << seed << " also fails without the bug";
    return;
  }
  FAIL() << "no seed showed the bug";
}

}  // namespace
}  // namespace keelson::sim
