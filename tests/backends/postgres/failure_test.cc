// What the server's codes mean to the log, and its words in one line.
#include "backends/postgres/failure.h"

#include <gtest/gtest.h>

namespace keelson::postgres {
namespace {

TEST(Failure, ByTheCode) {
  for (const char* over : {"", "08006", "57P01", "57P03", "57P05", "25P03", "25P04", "40003"}) {
    EXPECT_EQ(failure_of(over), sql::kConnectionLost) << over;
  }
  for (const char* conflict : {"23505", "40001", "40P01"}) {
    EXPECT_EQ(failure_of(conflict), sql::kConflict) << conflict;
  }
  for (const char* no : {"25006", "53100"}) EXPECT_EQ(failure_of(no), sql::kNoWrites) << no;
  // A cancelled statement, a lock not had in time, rights, a table that is not there.
  for (const char* refused : {"57014", "55P03", "42501", "42P01", "23502", "53200"}) {
    EXPECT_EQ(failure_of(refused), sql::kRejected) << refused;
  }
}

TEST(Failure, InOneLine) {
  EXPECT_EQ(one_line(""), "");
  EXPECT_EQ(one_line("\n \n"), "");
  EXPECT_EQ(one_line("FATAL:  over\n"), "FATAL: over");
  EXPECT_EQ(
      one_line("server closed the connection\n\tThis means it ended\n\tor was ended.\nmore\n"),
      "server closed the connection; This means it ended or was ended.; more");
}

}  // namespace
}  // namespace keelson::postgres
