// A copy with authentication rejects log entries without a user from its first one on.
#include <gtest/gtest.h>

#include <fstream>
#include <sstream>

#include "tests/cli/migrate/migrate_harness.h"

namespace keelson::tests {
namespace {

class ProtectedCopy : public testing::Test {
 protected:
  ProtectedCopy() {
    using Kind = model::AuthRequest::Kind;
    StoreLife life(1);
    life.steps(20);
    life.driver.apply(model::AuthRequest{Kind::kUserAdd, "\n\4root"});
    life.driver.apply(model::AuthRequest{Kind::kUserGrantRole, "\n\4root\22\4root"});
    life.driver.apply(model::AuthRequest{Kind::kEnable, ""});
    life.driver.settle();
    EXPECT_TRUE(life.driver.engine.auth_status().enabled);
    save_snapshot(shop_, life.driver.engine, "a");
  }
  std::string bytes_of(const std::string& name) const {
    std::ostringstream out;
    out << std::ifstream(shop_.path(name), std::ios::binary).rdbuf();
    return out.str();
  }

  Workshop shop_;
};

TEST_F(ProtectedCopy, InSqlAppliesNoAnonymousWrite) {
  ASSERT_EQ(shop_.migrate("snapshot:a", "sqlite:b"), "");
  const Revision copied = shop_.report.destination.revision;
  StoreLife anonymous(2);
  anonymous.steps(20);
  ASSERT_GT(anonymous.driver.engine.revision(), 1);
  SqliteKeeper(shop_, "b").keep(anonymous, 5, false);
  EXPECT_EQ(look_at(shop_, "sqlite:b").revision, copied);
}

// In a page of bbolt, a value follows its key.
TEST_F(ProtectedCopy, InADataDirectorySaysThatWritesAreChecked) {
  ASSERT_EQ(shop_.migrate("snapshot:a", "native:b"), "");
  EXPECT_NE(bytes_of("b/member/snap/db").find("uncheckedWritesno"), std::string::npos);
}

}  // namespace
}  // namespace keelson::tests
