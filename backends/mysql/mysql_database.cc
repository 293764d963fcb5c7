#include "backends/mysql/mysql_database.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/mysql/mysql_session.h"

namespace keelson::mysql {

namespace {

// kConnectionLost unless the other nodes will get what this connection commits.
absl::Status check_galera_node(Connection& connection) {
  KEELSON_ASSIGN_OR_RETURN(const std::string ready, connection.status_variable("wsrep_ready"));
  if (ready != "ON")
    return sql::error(sql::kConnectionLost, "the Galera node has no quorum, or is still joining");
  // A connection keeps the value that it began with, and the node calls itself ready either way.
  bool replicates = false;
  const auto read = [&](const sql::Row& row) { replicates = row.integer(0) != 0; };
  KEELSON_RETURN_IF_ERROR(connection.query("SELECT @@session.wsrep_on", read).status());
  if (replicates) return absl::OkStatus();
  return sql::error(sql::kConnectionLost,
                    "the Galera node would not replicate writes, because wsrep_on is OFF");
}

}  // namespace

MysqlDatabase::MysqlDatabase(MysqlOptions options)
    : options_(std::move(options)), dialect_(make_dialect(options_.schema)) {}

std::vector<std::string> MysqlDatabase::servers() const {
  std::vector<std::string> names;
  if (options_.dsn.servers.size() == 1) return names;
  for (const base::MysqlDsn::Server& server : options_.dsn.servers) names.push_back(server.name());
  return names;
}

size_t MysqlDatabase::index_of(const std::string& address) const {
  const auto& servers = options_.dsn.servers;
  if (servers.size() == 1) return 0;
  const auto found = std::ranges::find(servers, address, &base::MysqlDsn::Server::name);
  KEELSON_CHECK(found != servers.end(), "the address is one of servers()");
  return static_cast<size_t>(found - servers.begin());
}

absl::StatusOr<sql::ServerRole> MysqlDatabase::read_role(Connection& connection) const {
  sql::ServerRole server;
  const auto replica = [&](const char* detail) {
    server.role = sql::Role::kReplica;
    server.detail = detail;
    return server;
  };
  bool writable = false;
  const auto read = [&](const sql::Row& row) {
    writable = row.integer(0) != 0;
    server.key = row.text(1);
    if (row.integer(2) != 0) server.role = sql::Role::kReadOnlyPrimary;
  };
  // The last part finds ALTER DATABASE ... READ ONLY. It is too slow for Dialect::read_only.
  constexpr std::string_view kRole =
      "SELECT {writable}, {process}, {read_only} /*!80022 OR EXISTS (SELECT 1 FROM "
      "information_schema.schemata_extensions WHERE schema_name = DATABASE() AND "
      "options LIKE '%READ ONLY=1%') */";
  KEELSON_RETURN_IF_ERROR(connection.query(dialect_.expand(kRole), read).status());
  if (!writable)
    return replica(
        "it is a replica, or read_only, innodb_read_only or transaction_read_only is set");
  // MariaDB without Galera reports no UUID.
  KEELSON_ASSIGN_OR_RETURN(const std::string cluster,
                           connection.status_variable("wsrep_cluster_state_uuid"));
  if (!cluster.empty()) {
    server.key = cluster;
    KEELSON_RETURN_IF_ERROR(check_galera_node(connection));
    return server;
  }
  if (!options_.dsn.check_replication) return server;
  // Replicas often lack read_only, and writing to one would start a second history.
  KEELSON_ASSIGN_OR_RETURN(const std::string sources, connection.status_variable("Slaves_running"));
  if (sources.empty() || sources == "0") return server;
  return replica(
      "it is a replica, although read_only is not set; if it is also the primary, add "
      "check-replication=false to the URL");
}

absl::Status MysqlDatabase::check_primary(Connection& connection) const {
  KEELSON_ASSIGN_OR_RETURN(const sql::ServerRole server, read_role(connection));
  return base::to_status(server.detail, sql::kRejected);
}

absl::StatusOr<std::unique_ptr<Connection>> MysqlDatabase::open_without_database(
    size_t index) const {
  Address address{options_.dsn, options_.dsn.servers[index], sockets_};
  address.dsn.database.clear();
  return Connection::open(address);
}

absl::Status MysqlDatabase::create_database(size_t index) const {
  const std::string name = absl::StrReplaceAll(options_.dsn.database, {{"`", "``"}});
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<Connection> connection,
                           open_without_database(index));
  KEELSON_RETURN_IF_ERROR(check_primary(*connection));
  return connection->query("CREATE DATABASE IF NOT EXISTS `" + name + "`").status();
}

absl::StatusOr<std::unique_ptr<Connection>> MysqlDatabase::open_server(size_t index) const {
  const Address address{options_.dsn, options_.dsn.servers[index], sockets_};
  absl::StatusOr<std::unique_ptr<Connection>> connection = Connection::open(address);
  KEELSON_RETURN_IF_ERROR(connection.status());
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

absl::StatusOr<std::unique_ptr<Connection>> MysqlDatabase::open_primary() const {
  const auto open = [&](size_t index) -> absl::StatusOr<std::unique_ptr<Connection>> {
    absl::StatusOr<std::unique_ptr<Connection>> connection = open_server(index);
    if (absl::IsNotFound(connection.status()) && options_.create_database && !has_connected_) {
      KEELSON_RETURN_IF_ERROR(create_database(index));
      connection = open_server(index);
    }
    if (connection.ok()) KEELSON_RETURN_IF_ERROR(check_primary(**connection));
    return connection;
  };
  const auto& servers = options_.dsn.servers;
  const size_t chosen = chosen_;
  absl::StatusCode code = sql::kConnectionLost;
  std::vector<std::string> reasons;
  for (size_t index = 0; index < servers.size(); ++index) {
    if (chosen != kNotChosen && index != chosen) continue;
    absl::StatusOr<std::unique_ptr<Connection>> connection = open(index);
    if (connection.ok()) return connection;
    if (connection.status().code() != sql::kConnectionLost) code = sql::kRejected;
    reasons.push_back("the database server " + servers[index].name() + ": " +
                      base::error_text(connection.status()));
  }
  return sql::error(code, absl::StrJoin(reasons, "; "));
}

absl::StatusOr<sql::Contact> MysqlDatabase::contact(const std::string& address) const {
  const size_t index = index_of(address);
  absl::StatusOr<std::unique_ptr<Connection>> connection = open_server(index);
  const bool has_database = !absl::IsNotFound(connection.status());
  if (!has_database) connection = open_without_database(index);
  KEELSON_RETURN_IF_ERROR(connection.status());
  sql::Contact out;
  KEELSON_ASSIGN_OR_RETURN(out.server, read_role(**connection));
  if (!has_database) return out;
  KEELSON_ASSIGN_OR_RETURN(
      out.session, MysqlSession::open(dialect_, *std::move(connection), options_.limit_idle_time));
  return out;
}

absl::Status MysqlDatabase::check_settings(Connection& connection) const {
  if (!options_.require_support) return absl::OkStatus();
  KEELSON_ASSIGN_OR_RETURN(const ServerSettings server, read_server_settings(connection));
  std::vector<std::string> problems;
  for (const auto& [summary, advice] : options_.max_request_bytes == 0
                                           ? unsupported_problems(server)
                                           : write_problems(server, options_.max_request_bytes))
    problems.push_back(absl::StrCat(summary, ": ", advice));
  if (options_.require_durability) {
    for (const auto& [summary, advice] : durability_problems(server))
      problems.push_back(absl::StrCat(summary, ": ", advice, ", or pass --unsafe-no-fsync"));
  }
  if (problems.empty()) return absl::OkStatus();
  return sql::error(sql::kRejected, absl::StrJoin(problems, "; "));
}

// Later connections do not check the settings: a replica that has taken over is better than none.
absl::StatusOr<std::unique_ptr<sql::Session>> MysqlDatabase::connect(
    const sql::ConnectOptions& /*options*/) const {
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<Connection> connection, open_primary());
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
