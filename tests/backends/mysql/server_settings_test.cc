// Which MySQL and MariaDB servers are refused.
#include "backends/mysql/server_settings.h"

#include <gtest/gtest.h>

#include <string>

namespace keelson::tests {
namespace {

// What a start says about an otherwise suitable server.
std::string refusal_of(mysql::ServerSettings server) {
  server.values["max_allowed_packet"] = std::to_string(9 << 20);
  std::string text;
  for (const auto& problem : mysql::write_problems(server, 3 << 19)) text += problem.summary;
  EXPECT_EQ(mysql::unsupported_problems(server).empty(), text.empty());
  return text;
}

// Without SKIP LOCKED an instance served, but never saved a checkpoint.
TEST(MysqlSettings, OldReleasesAreRefusedByName) {
  const auto of = [](const char* version) { return refusal_of({{{"version", version}}}); };
  EXPECT_EQ(of("5.7.44-log"), "MySQL 5.7.44 is not supported");
  EXPECT_EQ(of("10.5.29-MariaDB-0+deb11u1"), "MariaDB 10.5.29 is not supported");
  EXPECT_EQ(of("5.5.68-MariaDB"), "MariaDB 5.5.68 is not supported");
  for (const char* version : {"8.0.11", "8.4.2-2", "9.6.0", "10.0.1", "10.6.0-MariaDB",
                              "10.11.19-MariaDB-log", "11.4.2-MariaDB", ""})
    EXPECT_EQ(of(version), "") << version;
}

// Its version text begins with a release of MySQL, so the advice was to upgrade that.
TEST(MysqlSettings, TidbIsRefusedByName) {
  for (const char* version : {"5.7.25-TiDB-v6.5.0", "8.0.11-TiDB-v8.5.3"}) {
    EXPECT_EQ(refusal_of({{{"version", version}}}),
              "the database server is TiDB, which is untested and lacks SELECT ... INTO @variable "
              "and SKIP LOCKED");
  }
  for (const char* version : {"8.0.mysql_aurora.3.05.2", "8.0.31-google", "8.0.39-azure"})
    EXPECT_EQ(refusal_of({{{"version", version}}}), "") << version;
}

// Instances on different members gave stale linearizable reads.
TEST(MysqlSettings, AGroupNeedsASinglePrimary) {
  const auto of = [](const char* group, const char* single) {
    return refusal_of({{{"group_replication_group_name", group},
                        {"group_replication_single_primary_mode", single}}});
  };
  EXPECT_TRUE(of("g", "OFF").starts_with("Group Replication in multi-primary mode"));
  EXPECT_EQ(of("g", "ON"), "");
  EXPECT_EQ(of("", "OFF"), "");
}

}  // namespace
}  // namespace keelson::tests
