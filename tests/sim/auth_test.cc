// The auth workload reaches both decisions, and its checker catches injected bugs.
#include <gtest/gtest.h>

#include <string>

#include "tests/sim/first_seed.h"
#include "tests/sim/life.h"

namespace keelson::sim {
namespace {

bool auth_checker_reports(AuthBug bug, const std::string& text) {
  const uint64_t first = first_seed();
  for (uint64_t seed = first; seed < first + 100; ++seed) {
    if (live(seed, {.bugs = {.auth = bug}, .auth = true}).fault.find(text) != std::string::npos)
      return true;
  }
  return false;
}

TEST(SimulatedAuth, UsersAreBothPermittedAndDenied) {
  const uint64_t first = first_seed();
  for (uint64_t seed = first; seed < first + 20; ++seed) {
    const Outcome outcome = live(seed, {.auth = true});
    ASSERT_EQ(outcome.fault, "") << "seed " << seed;
    if (outcome.permitted >= 20 && outcome.denied >= 20) return;
  }
  FAIL() << "no seed had enough of both";
}

TEST(SimulatedAuth, AMemberThatAppliesADeniedPutIsCaught) {
  EXPECT_TRUE(auth_checker_reports(AuthBug::kOnlyProposerChecks, "a write was refused and done"));
}

TEST(SimulatedAuth, RolesLostInARestoreAreCaught) {
  EXPECT_TRUE(auth_checker_reports(AuthBug::kRolesNotRestored, "has the wrong auth state"));
}

}  // namespace
}  // namespace keelson::sim
