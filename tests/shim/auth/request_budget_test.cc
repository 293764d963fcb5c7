// The bound on waiting requests.
#include "shim/auth/request_budget.h"

#include <gtest/gtest.h>

#include <vector>

namespace keelson::auth {
namespace {

TEST(RequestBudget, IsFullUntilAReservationEnds) {
  RequestBudget budget;
  std::vector<RequestBudget::Reservation> held(RequestBudget::kMaxBytes /
                                               RequestBudget::kRequestOverhead);
  for (RequestBudget::Reservation& each : held) ASSERT_TRUE(each = budget.reserve(0));
  EXPECT_FALSE(budget.reserve(0));
  held.pop_back();
  EXPECT_TRUE(budget.reserve(0));
}

}  // namespace
}  // namespace keelson::auth
