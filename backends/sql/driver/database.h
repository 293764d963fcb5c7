// A database that sessions are opened on. Together with Session and Dialect, this is all that an
// engine has to provide.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "backends/sql/driver/dialect.h"
#include "backends/sql/driver/session.h"

namespace keelson::sql {

struct ConnectOptions {
  bool listen = false;         // for Session::wait_for_notifications()
  std::string server = "";     // only this one of Database::servers()
  bool allow_replica = false;  // with `server`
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

  // Connects to a primary; of several servers, the last one that was found is tried first. Fails if
  // its settings are unsafe. Errors contain no password.
  virtual absl::StatusOr<std::unique_ptr<Session>> connect(const ConnectOptions& options) const = 0;
  // The names of the servers, if the URL has several. Complete once connect() has succeeded.
  virtual std::vector<std::string> servers() const { return {}; }
  // Makes connect() try this one first.
  virtual void prefer(const std::string& /*server*/) {}

  // Breaks all connections, so that their statements fail with kConnectionLost.
  virtual void interrupt() {}
  // Likewise, and makes connect() fail from now on.
  virtual void close() {}
};

}  // namespace keelson::sql
