// The address of a MySQL or MariaDB database. Two forms are accepted:
//   mysql://USER:PASSWORD@HOST:PORT,HOST:PORT/DATABASE?NAME=VALUE   a URL, with % escapes
//   mysql://USER:PASSWORD@tcp(HOST:PORT)/DATABASE?NAME=VALUE        kine's, also with unix(PATH)
// Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "api/base/clock.h"

namespace keelson::base {

struct MysqlDsn {
  struct Server {
    std::string host;  // or the path of a Unix socket, if `port` is 0
    uint16_t port = 0;
    std::string name() const { return port == 0 ? host : host + ":" + std::to_string(port); }
    friend bool operator==(const Server&, const Server&) = default;
  };
  enum class Tls : uint8_t { kOff, kPreferred, kUnverified, kVerified };

  std::string user, password;
  std::vector<Server> servers;  // at least one
  std::string database;
  Tls tls = Tls::kPreferred;
  bool url_sets_tls = false;  // otherwise `tls` is a default
  std::string ca_file, cert_file, key_file;
  bool check_replication = true;  // a server that replicates from another is no primary
  Duration connect_timeout = std::chrono::seconds(5);
  std::vector<std::pair<std::string, std::string>> variables;  // of the session; values are SQL
  friend bool operator==(const MysqlDsn&, const MysqlDsn&) = default;
};

// From flags or variables. Each one that is not "" takes precedence over the URL's.
struct MysqlTlsFiles {
  std::string ca, cert, key;
};

// InvalidArgument, with a message that repeats nothing of `url`.
absl::StatusOr<MysqlDsn> parse_mysql_dsn(std::string_view url, const MysqlTlsFiles& files = {});

}  // namespace keelson::base
