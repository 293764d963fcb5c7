// PostgreSQL as the database of the SQL log, shared by any number of processes.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "backends/sql/driver/database.h"
#include "backends/sql/driver/sockets.h"

namespace keelson::postgres {

class Primary;

struct PostgresOptions {
  // A libpq URI or "key=value ..." line, with all that concerns TLS. It may name several servers.
  std::string url;
  std::string schema = "keelson";
  // Without it nothing is kept in a session either, so that a pooler may pool transactions.
  bool listen = true;
  // How long a transaction may be idle, "0": as long as it likes. A server that is paused in the
  // middle of one must not hold the lock of the log's head; whoever has the store alone may. One
  // that loads holds no lock and may take longer, but not for ever: as long as its snapshot is
  // there nothing that changes can be vacuumed, the log's head before all.
  std::string idle_limit = "5s";
};

// An identifier, as it stands in a statement.
std::string quoted_name(std::string_view name);

class PostgresDatabase final : public sql::Database {
 public:
  explicit PostgresDatabase(PostgresOptions options);
  ~PostgresDatabase() override;

  const sql::Dialect& dialect() const override { return dialect_; }
  bool exclusive() const override { return false; }
  bool notifies() const override { return options_.listen; }
  absl::StatusOr<std::unique_ptr<sql::Session>> connect(
      const sql::ConnectOptions& options) const override;
  std::vector<std::string> servers() const override;
  absl::StatusOr<sql::Contact> contact(const std::string& address) const override;
  void use_server(const std::string& address) override;
  void interrupt() override { sockets_->interrupt(); }
  // A connection that is being made ends by libpq's connect_timeout.
  void close() override { sockets_->close(); }

 private:
  const PostgresOptions options_;
  const std::unique_ptr<Primary> primary_;
  const sql::Dialect dialect_;
  // No pooler takes the sessions away, as far as could be seen.
  mutable std::atomic<bool> own_sessions_{false};
  const std::shared_ptr<sql::Sockets> sockets_ = std::make_shared<sql::Sockets>();
};

}  // namespace keelson::postgres
