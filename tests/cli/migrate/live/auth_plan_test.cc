// Plans between random states, applied to a fake server.
#include "cli/migrate/live/auth_plan.h"

#include <gtest/gtest.h>

#include "tests/cli/migrate/live/fake_auth.h"
#include "tests/support/seed.h"
#include "tests/support/seeded_random.h"

namespace keelson::migrate::live {
namespace {

AuthData random_auth(tests::SeededRandom& random) {
  AuthData out = only_root(random.chance(50));
  for (const char* role : {"r1", "r2", "r3"}) {
    for (const char* end : {"", "b", "c"}) {
      const bool read = random.chance(50);
      if (random.chance(40)) out.roles[role][{"a", end}] = {read, !read || random.chance(50)};
    }
  }
  for (const char* name : {"ann", "bob", "cy"}) {
    if (random.chance(30)) continue;
    AuthData::User& user = out.users[name];
    user.no_password = random.chance(20);
    if (!user.no_password) user.password_hash = std::string(random.below(3), 'h');
    for (const auto& role : out.roles) {
      if (random.chance(50)) user.roles.insert(role.first);
    }
  }
  return out;
}

// Who may do what with which password.
std::set<std::string> grants_of(const AuthData& data) {
  std::set<std::string> out;
  for (const auto& [name, user] : data.users) {
    for (const auto& [role, permissions] : data.roles) {
      if (!user.roles.contains(role)) continue;
      for (const auto& [range, access] : permissions) {
        if (access.read) out.insert(name + ":" + user.password_hash + " reads " + range.second);
        if (access.write) out.insert(name + ":" + user.password_hash + " writes " + range.second);
      }
    }
  }
  return out;
}

TEST(AuthPlan, ConvergesAfterAnyInterruptionAndNeverPermitsMore) {
  tests::SeededRandom random(tests::run_seed());
  for (int round = 0; round < 300 && !HasFailure(); ++round) {
    AuthData current = random_auth(random);
    const AuthData wanted = random_auth(random);
    std::set<std::string> allowed = grants_of(current);
    allowed.merge(grants_of(wanted));
    for (const bool interrupted : {true, false}) {
      for (const model::AuthChange& change : plan_auth_changes(current, wanted)) {
        if (interrupted && random.chance(10)) break;
        apply_change(change, current);
        for (const std::string& grant : grants_of(current))
          EXPECT_TRUE(allowed.contains(grant)) << grant;
      }
    }
    EXPECT_TRUE(current.users == wanted.users && current.roles == wanted.roles);
    EXPECT_EQ(current.status.enabled, wanted.status.enabled);
    EXPECT_TRUE(plan_auth_changes(current, wanted).empty());
  }
}

}  // namespace
}  // namespace keelson::migrate::live
