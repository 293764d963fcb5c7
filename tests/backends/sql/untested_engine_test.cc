// Which version texts belong to engines that only imitate PostgreSQL or MySQL.
#include "backends/sql/driver/untested_engine.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "backends/sql/driver/errors.h"
#include "tests/support/status.h"

namespace keelson::tests {
namespace {

std::string engine_refusal(std::string_view version) {
  const auto engine = sql::find_untested_engine(version);
  return engine ? error_message(engine->refusal()) : "";
}

TEST(UntestedEngine, IsNamedWithWhatItLacks) {
  using testing::HasSubstr;
  EXPECT_THAT(engine_refusal("CockroachDB CCL v24.3.1 (x86_64-pc-linux-gnu, built 2024/12/10)"),
              HasSubstr("is CockroachDB, which is untested and lacks LISTEN/NOTIFY"));
  for (const char* version : {"11.2-YB-2024.2.11.0-b0", "15.12-YB-2025.2.6.0-b0"}) {
    EXPECT_THAT(engine_refusal(version),
                HasSubstr("is YugabyteDB, which is untested and lacks LISTEN/NOTIFY"));
  }
  for (const char* version : {"5.7.25-TiDB-v6.5.0", "8.0.11-TiDB-v8.5.3-serverless"})
    EXPECT_THAT(engine_refusal(version), HasSubstr("is TiDB, which is untested and lacks SELECT"));
}

TEST(UntestedEngine, PostgresMysqlAndTheirDistributionsAreNone) {
  for (const char* version :
       {"", "16.4", "18beta1", "15.14 (Debian 15.14-0+deb12u1)", "16.4 (Ubuntu 16.4-1.pgdg22.04+1)",
        "17.2 - Percona Distribution", "8.0.39", "8.4.2-2", "8.0.31-google", "8.0.39-azure",
        "8.0.mysql_aurora.3.05.2", "8.0.40-Vitess", "10.11.19-MariaDB-0+deb12u1-log",
        "5.5.5-10.6.18-MariaDB", "11.4.5-3-MariaDB-enterprise"})
    EXPECT_EQ(engine_refusal(version), "") << version;
}

TEST(UntestedEngine, ExplainsOnlyRejectedStatements) {
  const auto engine = sql::find_untested_engine("8.0.11-TiDB-v8.5.3");
  if (!engine) FAIL() << "not recognized";
  EXPECT_THAT(error_message(engine->explain(sql::error(sql::kRejected, "syntax error"))),
              testing::StartsWith("syntax error; the database server is TiDB"));
  for (const absl::StatusCode code : {sql::kConnectionLost, sql::kConflict, sql::kNoWrites})
    EXPECT_EQ(engine->explain(sql::error(code, "text")), sql::error(code, "text"));
}

}  // namespace
}  // namespace keelson::tests
