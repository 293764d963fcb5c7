// The places that a database URL can mean.
#include "shim/config/store_url.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/shim/config/run.h"

namespace keelson::config {
namespace {

StoreUrl store_url(const std::string& text) {
  const absl::StatusOr<StoreUrl> url = parse_store_url(text, "data");
  EXPECT_TRUE(url.ok()) << text;
  return url.value_or(StoreUrl{});
}

TEST(StoreUrl, SqliteFilesAreThoseOfKine) {
  const std::pair<const char*, const char*> cases[] = {
      {"sqlite://", "./db/state.db"},      {"sqlite://a/b?_journal=WAL&cache=shared", "a/b"},
      {"sqlite:///a%20b#c?d", "/a%20b#c"}, {"sqlite://file:a%20b%3f%zz%4?mode=rwc", "a b?%zz%4"},
      {"sqlite://file:///a#b", "/a"},      {"sqlite://file://localhost/a", "/a"},
      {"sqlite://file:/a%00b", "/a"},      {"sqlite:a", "a"},
  };
  for (const auto& [text, file] : cases) EXPECT_EQ(store_url(text).kine_place, file) << text;
}

TEST(StoreUrl, NamesOfEarlierReleasesRemainCandidates) {
  using testing::ElementsAre;
  EXPECT_THAT(store_url("sqlite:///a").places, ElementsAre("/a"));
  EXPECT_THAT(store_url("sqlite:///a?b").places, ElementsAre("/a", "/a?b"));
  EXPECT_THAT(store_url("sqlite://file:a%20b").places, ElementsAre("a%20b", "a b", "file:a%20b"));
  EXPECT_THAT(store_url("sqlite").places, ElementsAre("data/keelson.sqlite", "./db/state.db"));
  EXPECT_THAT(store_url("postgres://h/d").places, ElementsAre("postgres://h/d"));
  EXPECT_THAT(store_url("postgres://h/D").places, ElementsAre("postgres://h/d", "postgres://h/D"));
  EXPECT_THAT(store_url("postgres://").places,
              ElementsAre("postgres:///kubernetes",
                          "postgres://postgres:postgres@localhost/kubernetes", "postgres://"));
  EXPECT_THAT(store_url("postgres://h?database=D").places,
              ElementsAre("postgres://h/kubernetes?dbname=D"));
}

TEST(StoreUrl, WhatKineAcceptsIsTranslatedForLibpq) {
  const std::pair<const char*, const char*> cases[] = {
      {"u:p@ss@h/d", "u:p%40ss@h/d"},
      {"u:p?ss@h", "u:p?ss@h/kubernetes"},
      {"h:1?user=a@b", "h:1/kubernetes?user=a@b"},
      {"[::1]:1,h/d?connect_timeout=3", "[::1]:1,h/d?connect_timeout=3"},
      {"h/d?default_query_exec_mode=exec&sslmode=require", "h/d?sslmode=require"},
      {"h/d?options=-ca%3Db&TimeZone=UTC", "h/d?options=-ca%3Db%20-c%20TimeZone%3DUTC"},
      {"h/d?search_path=a,%20b", "h/d?options=-c%20search_path%3Da%2C%5C%20b"},
      {"h/d?password=a+b==", "h/d?password=a+b%3D%3D"},
      {"h/d?options=-c+a=1+-c+b%3DGMT+3", "h/d?options=-c%20a%3D1%20-c%20b%3DGMT+3"},
      {"h/d?datestyle=ISO%2C+MDY", "h/d?options=-c%20datestyle%3DISO%2C%5C%20MDY"},
      {"h/d?sslnegotiation=postgres&require_auth=", "h/d"},
      {"h/d?sslnegotiation=direct&require_auth=none",
       "h/d?sslnegotiation=direct&require_auth=none"},
      {"h/d?sslmod=require&require_auth=md5", "h/d?sslmod=require&require_auth=md5"},
  };
  for (const auto& [given, wanted] : cases) {
    EXPECT_EQ(store_url(std::string("postgres://") + given).kine_place,
              std::string("postgres://") + wanted);
  }
}

// Two kines that share a database by search_path must not become one store.
TEST(StoreUrl, SearchPathIsTheDefaultSchema) {
  const std::string endpoint = "--endpoint=postgres://h/d?search_path=One,public";
  EXPECT_EQ(run({{endpoint}, {}, ""}).config.sql.schema, "one");
  EXPECT_EQ(run({{endpoint, "--backend-schema=two"}, {}, ""}).config.sql.schema, "two");
}

TEST(StoreUrl, SearchPathThatIsNoValidSchemaRequiresTheFlag) {
  for (const std::string path : {"%22tenant-a%22", "%22TenantA%22,public"}) {
    const std::string endpoint = "--endpoint=postgres://h/d?search_path=" + path;
    EXPECT_THAT(error_of(run({{endpoint}, {}, ""})), testing::HasSubstr("pass --backend-schema"));
    EXPECT_EQ(run({{endpoint, "--backend-schema=a"}, {}, ""}).config.sql.schema, "a");
  }
}

TEST(StoreUrl, SearchPathIsFoundInOptions) {
  for (const char* text : {"postgres://h/d?options=-csearch_path%3Da",
                           "postgres://h/d?options=-c%20SEARCH_PATH%3DA,b&TimeZone=UTC",
                           "postgres:options='-csearch_path=b --search-path=a'"}) {
    EXPECT_EQ(store_url(text).schema, "a") << text;
    EXPECT_FALSE(default_schema(store_url(text)).ok()) << text;
  }
  for (const std::string query :
       {"options=-csearch_path%3Dpublic", "search_path=%22$user%22,public",
        "options=-capplication_name%3Dx%5C%20search_path%3Da"}) {
    EXPECT_EQ(default_schema(store_url("postgres://h/d?" + query)).value_or(""), "keelson")
        << query;
  }
}

TEST(StoreUrl, WhatWasAFileDoesNotBecomeMemory) {
  const std::pair<std::string, const char*> cases[] = {{"file:", "d/keelson.sqlite"},
                                                       {"file:?_journal=WAL", "d/keelson.sqlite"},
                                                       {"file:#a", "#a"},
                                                       {"file:%00", "%00"},
                                                       {"file:%3Amemory:", "%3Amemory:"},
                                                       {"file:a/#b", "a/#b"}};
  for (const auto& [dsn, file] : cases) {
    const Config config = run({{"--endpoint=sqlite://" + dsn, "--data-dir=d"}, {}, ""}).config;
    EXPECT_EQ(config.backend, base::Backend::kSqlite) << dsn;
    EXPECT_EQ(config.sql.url, file) << dsn;
  }
  EXPECT_EQ(store_url("sqlite://file::memory:?cache=shared").backend, base::Backend::kMemory);
}

}  // namespace
}  // namespace keelson::config
