// MySQL, MariaDB or a Galera cluster as the database of the SQL log, shared by any number of
// instances.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "api/base/mysql_dsn.h"
#include "api/base/threads.h"
#include "backends/mysql/connection.h"
#include "backends/mysql/server_settings.h"
#include "backends/sql/driver/database.h"

namespace keelson::mysql {

struct MysqlOptions {
  base::MysqlDsn dsn;
  std::string schema = "keelson";  // the tables are named SCHEMA_TABLE
  bool create_database = false;    // if the first connection finds none
  // The first connection fails unless a store can run on the server. The next two add that commits
  // are durable, and that requests of this size fit.
  bool require_support = false;
  bool require_durability = false;
  size_t max_request_bytes = 0;
  bool limit_idle_time = true;  // see MysqlSession::open()
};

class MysqlDatabase final : public sql::Database {
 public:
  explicit MysqlDatabase(MysqlOptions options);

  const sql::Dialect& dialect() const override { return dialect_; }
  bool exclusive() const override { return false; }
  absl::StatusOr<std::unique_ptr<sql::Session>> connect(
      const sql::ConnectOptions& options) const override;
  std::vector<std::string> servers() const override;
  bool has_several_primaries() const override { return !options_.dsn.check_replication; }
  absl::StatusOr<sql::Contact> contact(const std::string& address) const override;
  void use_server(const std::string& address) override { chosen_ = index_of(address); }
  void interrupt() override { sockets_->interrupt(); }
  void close() override { sockets_->close(); }

  // To the server that connect() would use.
  absl::StatusOr<std::unique_ptr<Connection>> open_primary() const;

 private:
  static constexpr size_t kNotChosen = SIZE_MAX;

  size_t index_of(const std::string& address) const;
  absl::StatusOr<std::unique_ptr<Connection>> open_server(size_t index) const;
  absl::StatusOr<sql::ServerRole> read_role(Connection& connection) const;
  absl::StatusOr<std::unique_ptr<Connection>> open_without_database(size_t index) const;
  absl::Status create_database(size_t index) const;
  absl::Status check_primary(Connection& connection) const;
  absl::Status check_settings(Connection& connection) const;

  const MysqlOptions options_;
  const sql::Dialect dialect_;
  const std::shared_ptr<sql::Sockets> sockets_ = std::make_shared<sql::Sockets>();
  std::atomic<size_t> chosen_{kNotChosen};  // an index of the DSN's servers
  mutable std::atomic<bool> has_connected_{false};
};

// For `keelson doctor`, over a new connection. Blocks for at most `timeout`, or for the DSN's
// connect timeout per server if that is longer. Thread-safe.
absl::StatusOr<ServerSettings> read_server_settings(const base::MysqlDsn& dsn,
                                                    base::Threads& threads, base::Duration timeout);

}  // namespace keelson::mysql
