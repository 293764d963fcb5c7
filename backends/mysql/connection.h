// One connection to a MySQL or MariaDB server, through MariaDB Connector/C. It uses the text
// protocol, so that a whole transaction fits in one packet, and the character set `binary`.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "api/base/mysql_dsn.h"
#include "backends/sql/driver/session.h"
#include "backends/sql/driver/sockets.h"

struct st_mysql;

namespace keelson::mysql {

struct Address {
  base::MysqlDsn dsn;
  base::MysqlDsn::Server server;
  std::shared_ptr<sql::Sockets> sockets;  // lets another thread break the connection
};

// One thread at a time. After kConnectionLost it can only be destroyed.
//
// A statement may take as long as the server works on it. It fails with kConnectionLost if there is
// no response for a while and the server, asked over another connection, is not running it.
class Connection {
 public:
  // NotFound if the database does not exist. Selects none if its name is "".
  static absl::StatusOr<std::unique_ptr<Connection>> open(const Address& address);
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // Runs one or more statements, up to the first that fails. Returns the rows that they matched.
  // Values get into `text` only through literals.h.
  absl::StatusOr<int64_t> query(std::string_view text, sql::RowFn row = sql::ignore_row);
  // The value of a global status variable; "" if the server has none of that name.
  // REQUIRES: `name` is a plain identifier.
  absl::StatusOr<std::string> status_variable(std::string_view name);
  // Makes all later statements fail with kConnectionLost, for a caller that cannot know the state
  // of the session on the server.
  void abandon() { abandoned_ = true; }
  // Whether the connection with that ID on the same server is an open one of this process.
  bool is_of_this_process(int64_t id) const;

 private:
  explicit Connection(Address address);
  absl::Status connect();
  absl::Status last_error() const;
  bool await_response() const;
  bool server_lacks_statement() const;

  const Address address_;
  st_mysql* const handle_;
  int socket_ = -1;     // its handle in Address::sockets
  int64_t id_ = 0;      // on the server; a proxy's handshake names another
  std::string server_;  // its host and port, as it names them itself
  size_t max_packet_bytes_ = SIZE_MAX;
  bool abandoned_ = false;  // by the caller, or because a statement got no response
  bool is_probe_ = false;   // of server_lacks_statement(), so any silence counts as a loss
};

}  // namespace keelson::mysql
