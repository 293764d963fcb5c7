#include "backends/mysql/mysql_database.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/base/status.h"
#include "backends/mysql/mysql_session.h"
#include "backends/sql/text.h"

namespace keelson::mysql {

MysqlDatabase::MysqlDatabase(MysqlOptions options)
    : options_(std::move(options)), dialect_(make_dialect(options_.schema)) {}

std::vector<std::string> MysqlDatabase::servers() const {
  std::vector<std::string> names;
  if (options_.dsn.servers.size() == 1) return names;
  for (const base::MysqlDsn::Server& server : options_.dsn.servers) names.push_back(server.name());
  return names;
}

void MysqlDatabase::prefer(const std::string& server) {
  for (size_t i = 0; i < options_.dsn.servers.size(); ++i) {
    if (options_.dsn.servers[i].name() == server) preferred_ = i;
  }
}

absl::Status MysqlDatabase::check_primary(Connection& connection) const {
  bool primary = false;
  KEELSON_RETURN_IF_ERROR(connection
                              .query("SELECT 1 FROM DUAL WHERE " + dialect_.writable,
                                     [&](const sql::Row&) { primary = true; })
                              .status());
  if (!primary) return sql::error(sql::kRejected, "it is a replica, or read_only is set");
  // MariaDB without Galera reports no UUID.
  KEELSON_ASSIGN_OR_RETURN(const std::string cluster,
                           connection.status_variable("wsrep_cluster_state_uuid"));
  if (!cluster.empty()) {
    KEELSON_ASSIGN_OR_RETURN(const std::string ready, connection.status_variable("wsrep_ready"));
    if (ready == "ON") return absl::OkStatus();
    return sql::error(sql::kConnectionLost, "the Galera node has no quorum, or is still joining");
  }
  if (!options_.dsn.check_replication) return absl::OkStatus();
  // Replicas often lack read_only, and writing to one would start a second history.
  KEELSON_ASSIGN_OR_RETURN(const std::string sources, connection.status_variable("Slaves_running"));
  if (sources.empty() || sources == "0") return absl::OkStatus();
  return sql::error(sql::kRejected,
                    "it is a replica, although read_only is not set; if it is also the primary, "
                    "add check-replication=false to the URL");
}

absl::Status MysqlDatabase::create_database(Address address) const {
  const std::string name = sql::replaced(std::exchange(address.dsn.database, ""), {{"`", "``"}});
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<Connection> connection, Connection::open(address));
  KEELSON_RETURN_IF_ERROR(check_primary(*connection));
  return connection->query("CREATE DATABASE IF NOT EXISTS `" + name + "`").status();
}

absl::StatusOr<std::unique_ptr<Connection>> MysqlDatabase::open_server(size_t index,
                                                                       bool allow_replica) const {
  const Address address{options_.dsn, options_.dsn.servers[index], sockets_};
  absl::StatusOr<std::unique_ptr<Connection>> connection = Connection::open(address);
  if (absl::IsNotFound(connection.status()) && options_.create_database && !has_connected_) {
    KEELSON_RETURN_IF_ERROR(create_database(address));
    connection = Connection::open(address);
  }
  KEELSON_RETURN_IF_ERROR(connection.status());
  if (!allow_replica) KEELSON_RETURN_IF_ERROR(check_primary(**connection));
  for (const auto& [name, value] : options_.dsn.variables) {
    const absl::Status status =
        (*connection)->query(absl::StrCat("SET ", name, " = ", value)).status();
    // The server's message would repeat the value, which may be a misplaced password.
    if (status.code() == sql::kRejected)
      return sql::error(sql::kRejected,
                        "the URL's parameter " + name + " is no valid session variable");
    KEELSON_RETURN_IF_ERROR(status);
  }
  return connection;
}

absl::StatusOr<std::unique_ptr<Connection>> MysqlDatabase::open_primary(
    const sql::ConnectOptions& options) const {
  const std::string& only = options.server;
  const auto& servers = options_.dsn.servers;
  absl::StatusCode code = sql::kConnectionLost;
  std::vector<std::string> reasons;
  // By name after the preferred one, so instances that lose the same server choose the same.
  const size_t first = preferred_;
  std::vector<size_t> order(servers.size());
  std::iota(order.begin(), order.end(), 0);
  std::ranges::sort(order, {}, [&](size_t i) { return std::pair(i != first, servers[i].name()); });
  for (const size_t index : order) {
    if (!only.empty() && servers[index].name() != only) continue;
    absl::StatusOr<std::unique_ptr<Connection>> connection =
        open_server(index, options.allow_replica);
    if (connection.ok() && only.empty() && index != first) preferred_ = index;
    if (connection.ok()) return connection;
    if (connection.status().code() != sql::kConnectionLost) code = sql::kRejected;
    reasons.push_back("the database server " + servers[index].name() + ": " +
                      base::error_text(connection.status()));
  }
  return sql::error(code, absl::StrJoin(reasons, "; "));
}

absl::Status MysqlDatabase::check_settings(Connection& connection) const {
  if (!options_.require_durability && options_.max_request_bytes == 0) return absl::OkStatus();
  KEELSON_ASSIGN_OR_RETURN(const ServerSettings server, read_server_settings(connection));
  std::vector<std::string> problems;
  if (options_.max_request_bytes != 0) {
    for (const auto& [summary, advice] : write_problems(server, options_.max_request_bytes))
      problems.push_back(absl::StrCat(summary, ": ", advice));
  }
  if (options_.require_durability) {
    for (const auto& [summary, advice] : durability_problems(server))
      problems.push_back(absl::StrCat(summary, ": ", advice, ", or pass --unsafe-no-fsync"));
  }
  if (problems.empty()) return absl::OkStatus();
  return sql::error(sql::kRejected, absl::StrJoin(problems, "; "));
}

// Later connections do not check the settings: a replica that has taken over is better than none.
absl::StatusOr<std::unique_ptr<sql::Session>> MysqlDatabase::connect(
    const sql::ConnectOptions& options) const {
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<Connection> connection, open_primary(options));
  if (!has_connected_) KEELSON_RETURN_IF_ERROR(check_settings(*connection));
  has_connected_ = true;
  return MysqlSession::open(dialect_, std::move(connection), options_.limit_idle_time);
}

absl::StatusOr<ServerSettings> read_server_settings(const base::MysqlDsn& dsn,
                                                    base::Threads& threads,
                                                    base::Duration timeout) {
  MysqlDatabase database({.dsn = dsn});
  const auto read = [&]() -> absl::StatusOr<ServerSettings> {
    KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<Connection> connection, database.open_primary());
    return read_server_settings(*connection);
  };
  return sql::run_with_timeout(threads, timeout, read, [&] { database.close(); });
}

}  // namespace keelson::mysql
