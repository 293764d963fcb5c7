// What the server's errors mean to the log, and that they repeat no value.
#include "backends/mysql/server_error.h"

#include <gtest/gtest.h>

#include "backends/sql/driver/errors.h"

namespace keelson::tests {
namespace {

using mysql::statement_error;

// The server's messages reached the log with the values that they quote.
TEST(MysqlErrors, NoValueIsRepeated) {
  EXPECT_EQ(statement_error(1062, "Duplicate entry 'users-secret' for key 'PRIMARY'"),
            absl::Status(sql::kConflict, "Duplicate entry ... (error 1062)"));
  EXPECT_EQ(statement_error(1064, "Check the syntax near 't secret").message(),
            "Check the syntax near ... (error 1064)");
  EXPECT_EQ(statement_error(9999, "Can't route SELECT X'736563726574'").message(),
            "Can't route SELECT X... (error 9999)");
}

TEST(MysqlErrors, NamesAreKept) {
  EXPECT_EQ(statement_error(1146, "Table 'k.keelson_kv' doesn't exist"),
            absl::Status(sql::kRejected, "Table 'k.keelson_kv' doesn't exist (error 1146)"));
  EXPECT_EQ(statement_error(3989, "Schema 'k' is in read only mode."),
            absl::Status(sql::kNoWrites, "Schema 'k' is in read only mode. (error 3989)"));
}

}  // namespace
}  // namespace keelson::tests
