// Parsing and writing PostgreSQL connection strings.
#include "shim/config/conninfo.h"

#include <gtest/gtest.h>

namespace keelson::config {
namespace {

using ConninfoMap = std::map<std::string, std::string>;

ConninfoMap parsed_conninfo(const std::string& text) {
  ConninfoMap out;
  EXPECT_EQ(read_conninfo(text, out), "") << text;
  return out;
}

TEST(Conninfo, ParsesBothForms) {
  EXPECT_EQ(parsed_conninfo("postgres://u:p@h/d?port=1&options=x%20y&port=2"),
            (ConninfoMap{{"user", "u"},
                         {"password", "p"},
                         {"host", "h"},
                         {"dbname", "d"},
                         {"port", "2"},
                         {"options", "x y"}}));
  EXPECT_EQ(parsed_conninfo("  port = 1 password='x \\' \\\\ y' host='' user=e\\ f"),
            (ConninfoMap{{"port", "1"}, {"password", "x ' \\ y"}, {"host", ""}, {"user", "e f"}}));
}

TEST(Conninfo, ErrorsDoNotContainThePassword) {
  for (const char* text :
       {"hunter", "=hunter", "password hunter", "password='hunter", "password=x hunter",
        "password=x hunter=y", "postgres://u:hunter%@h", "postgres://u:hunter%00@h",
        "postgres://u:hunter@[::1", "postgres://u:hunter@[::1]x", "postgres://u:x/?hunter=y@h",
        "postgres://h?password=x&hunter", "postgres://h?password=x&hunter=y",
        "postgres:/u:hunter@h?port=1", "postgres://u:hunter/d"}) {
    ConninfoMap out;
    const std::string error = read_conninfo(text, out);
    EXPECT_NE(error, "") << text;
    EXPECT_EQ(error.find("hunter"), std::string::npos) << error;
  }
}

TEST(Conninfo, AnUnknownParameterIsNamed) {
  ConninfoMap out;
  EXPECT_EQ(read_conninfo("postgres://u:p@h/d?sslmod=require", out),
            "unknown connection parameter \"sslmod\"");
}

TEST(Conninfo, OnlyAnExplicitSslmodeCounts) {
  EXPECT_FALSE(parsed_conninfo("postgres://h?ssl=true").contains("sslmode"));
  EXPECT_EQ(parsed_conninfo("postgres://h?sslmode=require")["sslmode"], "require");
}

TEST(Conninfo, WrittenParametersAreReadBack) {
  const ConninfoMap parameters = {{"host", ""}, {"password", "a' port=1 \\"}, {"sslkey", "/a b&@"}};
  EXPECT_EQ(parsed_conninfo(write_conninfo(parameters)), parameters);
}

}  // namespace
}  // namespace keelson::config
