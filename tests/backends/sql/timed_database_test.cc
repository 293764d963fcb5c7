// A connection past its lifetime, while the database refuses new ones.
#include "backends/sql/driver/timed_database.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "shim/os/posix_file.h"
#include "shim/os/system.h"
#include "tests/backends/sql/flaky_database.h"
#include "tests/support/manual_clock.h"
#include "tests/support/quiet_logger.h"
#include "tests/support/status.h"
#include "tests/support/temp_folder.h"

namespace keelson::tests {
namespace {

class TimedDatabaseTest : public testing::Test {
 protected:
  static constexpr base::Duration kLifetime = std::chrono::minutes(1);

  void SetUp() override {
    auto file = sqlite::SqliteDatabase::open({.path = temp_folder("timed") + "/state.db"}, *files_,
                                             digests_);
    ASSERT_OK(file.status());
    file_ = *std::move(file);
    database_ = sql::with_timing(std::make_unique<FlakyDatabase>(*file_, faults_, 1),
                                 {.max_lifetime = kLifetime}, clock_, logger_);
    auto session = database_->connect({});
    ASSERT_OK(session.status());
    session_ = *std::move(session);
  }

  std::unique_ptr<base::FileSystem> files_ = os::make_posix_file_system();
  os::OpenSslDigests digests_;
  ManualClock clock_;
  QuietLogger logger_;
  Faults faults_;
  std::unique_ptr<sqlite::SqliteDatabase> file_;
  std::unique_ptr<sql::Database> database_;
  std::unique_ptr<sql::Session> session_;
};

TEST_F(TimedDatabaseTest, AnExpiredConnectionIsKeptWhileNoNewOneCanBeMade) {
  EXPECT_FALSE(session_->renew_if_expired());
  clock_.advance(kLifetime);
  faults_.unreachable = true;
  EXPECT_FALSE(session_->renew_if_expired());
  EXPECT_THAT(logger_.messages(), testing::ElementsAre(testing::HasSubstr("keeping it")));

  faults_.unreachable = false;
  EXPECT_OK(session_->run("SELECT 1", {}, sql::ignore_row).status());
  EXPECT_FALSE(session_->renew_if_expired()) << "the next attempt waits for another lifetime";
  clock_.advance(kLifetime);
  EXPECT_TRUE(session_->renew_if_expired());
  EXPECT_EQ(faults_.connects, 3);
}

}  // namespace
}  // namespace keelson::tests
