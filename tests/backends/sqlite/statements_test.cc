// What a connection to an SQLite file keeps.
#include <gtest/gtest.h>

#include "tests/support/machine.h"
#include "tests/support/temp_folder.h"

namespace keelson::tests {
namespace {

// Statements that remove rows have these in their text. Short ones were kept prepared for ever,
// some 20 KB for each compaction.
TEST(SqliteSession, StatementsThatComeOnceDoNotGather) {
  Machine machine;
  auto file = machine.open(TempFolders::make("sqlite") + "/k.sqlite");
  auto session = file->connect({}).value();
  ASSERT_TRUE(session->execute("CREATE TABLE t (n INTEGER)").ok());
  for (int i = 0; i < 1000; ++i) {
    ASSERT_TRUE(session->execute("DELETE FROM t WHERE n = " + std::to_string(i)).ok());
  }
  int64_t kept = 0;
  const absl::Status error = session->execute("SELECT count(*) FROM sqlite_stmt", {},
                                              [&](const sql::Row& row) { kept = row.integer(0); });
  ASSERT_TRUE(error.ok()) << error.message();
  EXPECT_GT(kept, 0);
  EXPECT_LT(kept, 100);
}

}  // namespace
}  // namespace keelson::tests
