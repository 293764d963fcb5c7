// What may stand behind --from and --to.
#include "backends/places/endpoint.h"

#include <gtest/gtest.h>

#include "tests/support/status.h"

namespace keelson::tests {
namespace {

using migrate::Endpoint;
using migrate::Kind;

TEST(Endpoints, KindsAndPlaces) {
  const struct {
    const char* text;
    Kind kind;
    const char* place;
  } cases[] = {
      {"snapshot:a.db", Kind::kSnapshot, "a.db"},
      {"native:/var/lib/k", Kind::kNative, "/var/lib/k"},
      {"sqlite:k.sqlite", Kind::kSqlite, "k.sqlite"},
      {"sqlite:///k.sqlite", Kind::kSqlite, "/k.sqlite"},
      {"postgres:host=db user=k", Kind::kPostgres, "host=db user=k"},
      {"kine-sqlite:state.db", Kind::kKineSqlite, "state.db"},
      {"etcd:https://a:2379", Kind::kEtcd, "https://a:2379"},
      {"etcd:a:2379", Kind::kEtcd, "a:2379"},
  };
  for (const auto& each : cases) {
    Endpoint found;
    EXPECT_OK(places::parse(each.text, found)) << each.text;
    EXPECT_EQ(found, (Endpoint{each.kind, each.place})) << each.text;
  }
}

TEST(Endpoints, WhatIsNone) {
  Endpoint found;
  const std::string none =
      "must start with one of snapshot:, native:, sqlite:, postgres:, mysql:, kine-sqlite:, "
      "kine-postgres:, kine-mysql:, "
      "etcd:";
  for (const char* text : {"", "a", "/a/b", "nats://u:secret@db", "http://a:2379"}) {
    EXPECT_EQ(places::parse(text, found), absl::InvalidArgumentError(none)) << text;
  }
  EXPECT_EQ(places::parse("sqlite:", found),
            absl::InvalidArgumentError("missing path or address after sqlite:"));
  EXPECT_EQ(places::parse("native://", found),
            absl::InvalidArgumentError("missing path or address after native:"));
}

TEST(Endpoints, AreShownWithTheirKind) {
  EXPECT_EQ(places::shown({Kind::kSqlite, "/k"}), "sqlite:/k");
  EXPECT_EQ(places::shown({Kind::kKinePostgres, "postgres://db"}), "kine-postgres://db");
  EXPECT_EQ(places::shown({Kind::kPostgres, "postgres://db"}), "postgres://db");
  EXPECT_EQ(places::shown({Kind::kPostgres, "host=db"}), "postgres:host=db");
}

}  // namespace
}  // namespace keelson::tests
