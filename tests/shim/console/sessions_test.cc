// How long a login lasts. compat/console covers changes of passwords and roles.
#include "shim/console/sessions.h"

#include <gtest/gtest.h>

#include "shim/auth/password.h"
#include "tests/support/manual_clock.h"

namespace keelson::console {
namespace {

class RootOnly final : public model::AuthRules {
 public:
  bool enabled() const override { return true; }
  uint64_t revision() const override { return 1; }
  model::Error check_admin(const model::Caller&) const override { return {}; }
  model::Error check_range(const model::Caller&, model::Access,
                           const model::KeyRange&) const override {
    return {};
  }
  std::optional<model::UserInfo> find_user(std::string_view) const override { return root; }
  std::optional<std::vector<model::Permission>> find_role(std::string_view) const override {
    return {};
  }
  std::vector<std::string> user_names() const override { return {}; }
  std::vector<std::string> role_names() const override { return {}; }

  model::UserInfo root{{"root"}, auth::hash_password("password", 4).value()};
};

class SessionsTest : public testing::Test {
 protected:
  std::string log_in() { return sessions.log_in(rules, {"root"}, "password").value(); }

  RootOnly rules;
  tests::ManualClock clock;
  Sessions sessions{clock};
};

TEST_F(SessionsTest, Expire) {
  const std::string token = log_in();
  clock.advance(Sessions::kLifetime - std::chrono::seconds(1));
  EXPECT_EQ(sessions.check(rules, token).value().user, "root");
  clock.advance(std::chrono::seconds(1));
  EXPECT_TRUE(absl::IsUnauthenticated(sessions.check(rules, token).status()));
}

TEST_F(SessionsTest, TheOldestMakesRoom) {
  const std::string first = log_in(), second = log_in();
  for (size_t i = 2; i <= Sessions::kMaxSessions; ++i) log_in();
  EXPECT_FALSE(sessions.check(rules, first).ok());
  EXPECT_TRUE(sessions.check(rules, second).ok());
}

TEST_F(SessionsTest, NeedAUserWithAPassword) {
  rules.root = {{"root"}, "", true};
  EXPECT_TRUE(absl::IsUnauthenticated(sessions.log_in(rules, {"root"}, "").status()));
}

}  // namespace
}  // namespace keelson::console
