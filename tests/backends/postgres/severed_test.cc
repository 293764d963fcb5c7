// A database whose connections were cut gives no new ones, and does not wait for a server either.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "backends/postgres/postgres_database.h"
#include "tests/support/silent_port.h"

namespace keelson::postgres {
namespace {

// A process that had given up on its frozen database still began connections to it, one thread
// after the other; each took libpq's connect_timeout, and the process as long to end.
TEST(Severed, NoConnectionIsBegun) {
  const tests::SilentPort frozen;
  PostgresOptions options;
  options.url = "postgres://u@" + frozen.address() + "/d?sslmode=disable&connect_timeout=2";
  PostgresDatabase database(options);

  const absl::Status before = database.connect({}).status();
  EXPECT_EQ(before.code(), sql::kConnectionLost);
  EXPECT_NE(before.message().find("timeout"), std::string::npos) << before;

  database.close();
  EXPECT_EQ(database.connect({}).status(),
            sql::error(sql::kConnectionLost, "the connections are being closed"));
}

}  // namespace
}  // namespace keelson::postgres
