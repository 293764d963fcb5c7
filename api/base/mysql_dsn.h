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
  };
  enum class Tls : uint8_t { kOff, kPreferred, kUnverified, kVerified };

  std::string user, password;
  std::vector<Server> servers;  // at least one
  std::string database;
  Tls tls = Tls::kPreferred;
  std::string ca_file, cert_file, key_file;
  bool check_replication = true;  // a server that replicates from another is no primary
  Duration connect_timeout = std::chrono::seconds(5);
  std::vector<std::pair<std::string, std::string>> variables;  // of the session; values are SQL
};

// InvalidArgument, with a message that repeats nothing of `url`.
absl::StatusOr<MysqlDsn> parse_mysql_dsn(std::string_view url);

}  // namespace keelson::base
