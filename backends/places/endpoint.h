// What stands behind --from and --to: a kind of store and where it is.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "api/base/mysql_dsn.h"

namespace keelson::places {

enum class Kind : uint8_t {
  kSnapshot,      // snapshot:FILE
  kNative,        // native:DIR
  kSqlite,        // sqlite:FILE
  kPostgres,      // postgres:URL, postgres://...
  kKineSqlite,    // kine-sqlite:FILE
  kKinePostgres,  // kine-postgres:URL, kine-postgres://...
  kEtcd,          // etcd:ENDPOINT
  kMysql,         // mysql:URL, mysql://...
  kKineMysql,     // kine-mysql:URL, kine-mysql://...
};

struct Endpoint {
  Kind kind = Kind::kSnapshot;
  std::string place;  // a path, a URL, an address; may hold a password
  // If the URL can mean several places: all of them, until locate() has set `place`.
  std::vector<std::string> places = {};
  std::string schema = {};    // of Keelson's tables, if the URL names one
  base::MysqlDsn mysql = {};  // what to connect to, with the TLS files; `place` is then only shown
  friend bool operator==(const Endpoint&, const Endpoint&) = default;
};

// Splits KIND:PLACE or KIND://PLACE. A database's URL as users write it needs
// cli::parse_store_url(). The error does not repeat `text`, which may contain a password.
absl::Status parse(std::string_view text, Endpoint& out);

constexpr bool is_kine(Kind kind) {
  return kind == Kind::kKineSqlite || kind == Kind::kKinePostgres || kind == Kind::kKineMysql;
}
std::string_view name_of(Kind kind);
// The kind and the place, with passwords masked.
std::string shown(const Endpoint& endpoint);

}  // namespace keelson::places
