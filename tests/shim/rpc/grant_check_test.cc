// Which grants are kept out of the log, judged by what the engine would make of them.
#include "shim/rpc/grant_check.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "backends/state/engine/auth_state.h"

namespace keelson::rpc {
namespace {

using model::Access;
using model::Permission;

void apply_grant(engine::AuthState& state, const Permission& permission) {
  engine::AuthArguments arguments;
  arguments.name = "role";
  arguments.permission = permission;
  ASSERT_EQ(state.apply(model::AuthRequest::Kind::kRoleGrantPermission, arguments),
            model::Error::kNone);
}

std::vector<Permission> held_in(const engine::AuthState& state) {
  return state.find_role("role").value_or(std::vector<Permission>());
}

bool gives_only(const std::vector<Permission>& held, const Permission& granted) {
  for (const Permission& each : held) {
    const bool exceeds = each.access != granted.access && granted.access != Access::kReadWrite;
    if (each.range() == granted.range() && exceeds) return false;
  }
  return true;
}

// Tries every sequence of `depth` grants, refused ones included, which etcd may have applied.
void try_all_grants(const engine::AuthState& state, int depth, int& refusals) {
  if (depth == 0) return;
  for (const Access access : {Access::kRead, Access::kWrite, Access::kReadWrite}) {
    for (const Permission& granted : {Permission{access, "b", ""}, Permission{access, "b", "c"},
                                      Permission{access, "a", "c"}}) {
      const bool admitted = check_grant_takes_effect(held_in(state), granted).ok();
      engine::AuthState after = state;
      apply_grant(after, granted);
      ASSERT_EQ(admitted, gives_only(held_in(after), granted));
      refusals += admitted ? 0 : 1;
      try_all_grants(after, depth - 1, refusals);
    }
  }
}

// A grant of `read` on a prefix succeeded and left `readwrite` in force, if the role also had a
// permission for the key of that name.
TEST(GrantCheck, RefusesExactlyTheGrantsThatWouldLeaveOtherAccess) {
  engine::AuthState state = engine::AuthState::initial();
  engine::AuthArguments arguments;
  arguments.name = "role";
  ASSERT_EQ(state.apply(model::AuthRequest::Kind::kRoleAdd, arguments), model::Error::kNone);
  int refusals = 0;
  try_all_grants(state, 4, refusals);
  EXPECT_GT(refusals, 0);
}

}  // namespace
}  // namespace keelson::rpc
