// A database that sessions are opened on. Together with Session and Dialect, this is all that an
// engine has to provide.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "api/base/status.h"
#include "backends/sql/driver/dialect.h"
#include "backends/sql/driver/session.h"

namespace keelson::sql {

struct ConnectOptions {
  bool listen = false;  // for Session::wait_for_notifications()
};

enum class Role : uint8_t {
  kPrimary,
  kReadOnlyPrimary,  // rejects writes, but is no standby: full, fenced off, or a logical replica
  kReplica,          // or any server on which nothing proves a read to be current
};

struct ServerRole {
  Role role = Role::kPrimary;
  std::string key = "";     // equal for all addresses of one server or Galera cluster; "": unknown
  std::string detail = "";  // why it counts as a replica
  // Of a read-only primary whose host name has several addresses: why another may be the primary.
  std::string unknown_sibling = "";
};

struct Contact {
  ServerRole server;
  std::unique_ptr<Session> session;  // null if the server lacks the database
  // Beside a read-only primary: the standbys at the other addresses of its host name.
  std::vector<std::unique_ptr<Session>> standbys = {};
};

// Thread-safe. Must outlive its sessions.
class Database {
 public:
  virtual ~Database() = default;

  virtual const Dialect& dialect() const = 0;
  // Only this process can write, so reads need no barrier.
  virtual bool exclusive() const = 0;
  // Whether sessions can wait for notifications.
  virtual bool notifies() const { return false; }

  // Connects to the server of use_server(), and before that to the first primary. Fails on a
  // replica, or if the settings are unsafe. Errors contain no password.
  virtual absl::StatusOr<std::unique_ptr<Session>> connect(const ConnectOptions& options) const = 0;

  // The addresses of the URL, if it has several. Its only one is "" in the methods below.
  virtual std::vector<std::string> servers() const { return {}; }
  // Whether the operator has declared that the servers all accept writes and replicate them.
  virtual bool has_several_primaries() const { return false; }
  // Connects to that server for a few reads, whatever its role and its settings.
  virtual absl::StatusOr<Contact> contact(const std::string& /*address*/) const {
    KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<Session> session, connect({}));
    return Contact{{}, std::move(session)};
  }
  virtual void use_server(const std::string& /*address*/) {}

  // A database file keeps disk space for this many bytes, which checkpoints may still add to it.
  virtual void expect_growth(int64_t /*bytes*/) {}
  // Whether only that space is left. Cheap.
  virtual bool out_of_space() const { return false; }

  // Breaks all connections, so that their statements fail with kConnectionLost.
  virtual void interrupt() {}
  // Likewise, and makes connect() fail from now on.
  virtual void close() {}
};

}  // namespace keelson::sql
