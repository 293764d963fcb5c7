#include "shim/main/store_location.h"

#include <filesystem>
#include <map>
#include <memory>
#include <set>

#include "absl/strings/str_join.h"
#include "api/base/mysql_dsn.h"
#include "api/base/status.h"
#include "backends/postgres/postgres_database.h"
#include "backends/transfer/backup/format/snapshot_download.h"
#include "shim/config/conninfo.h"
#include "shim/config/url.h"
#include "shim/os/identity.h"

namespace keelson::main {

namespace {

// Every machine has a local address. Pods, whose names change, are told apart by their namespace.
std::string local_machine(const std::string& host) {
  const bool local = host.empty() || host.starts_with('/') || host.starts_with('@') ||
                     host.starts_with("127.") || host == "localhost" || host == "::1";
  return local && os::pod_namespace().empty() ? os::machine_identity() : "";
}

using Conninfo = std::map<std::string, std::string>;

std::string database_address(Conninfo& parameters) {
  std::string out;
  for (const char* name : {"host", "hostaddr", "port", "service"}) out += parameters[name] + "\n";
  return out + local_machine(parameters[parameters["hostaddr"].empty() ? "host" : "hostaddr"]);
}

// Instances come and go, so only the database counts. A copy of its files is at another address,
// and a copy by pg_dump or from a template has other OIDs.
absl::StatusOr<std::string> database_location(const config::SqlConfig& sql) {
  Conninfo parameters;
  KEELSON_RETURN_IF_ERROR(base::to_status(config::read_conninfo(sql.url, parameters)));
  std::string out = database_address(parameters);
  const postgres::PostgresDatabase database({sql.url, sql.schema, false});
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<sql::Session> session, database.connect({}));
  const auto add = [&](const sql::Row& row) { out += std::to_string(row.integer(0)) + "\n"; };
  for (const char* query :
       {"SELECT oid::bigint FROM pg_database WHERE datname = current_database()",
        "SELECT tableoid::bigint FROM {s}log_head",
        "SELECT system_identifier FROM pg_control_system()"}) {
    const absl::Status status = session->execute(query, {}, add);
    // Some providers forbid the last one.
    if (status.code() != sql::kRejected) KEELSON_RETURN_IF_ERROR(status);
  }
  return out;
}

// Every table of a copy is new, but so is that of a replica, which takes over the backups. So only
// the address counts, and a revision bump starts the next timeline.
std::string mysql_location(const config::SqlConfig& sql) {
  const base::MysqlDsn& dsn = sql.mysql;
  std::set<std::string> servers;
  for (const base::MysqlDsn::Server& server : dsn.servers)
    servers.insert(server.name() + local_machine(server.host));
  return absl::StrJoin(servers, "\n") + "\n" + dsn.database + "\n" + sql.schema;
}

std::string member_machine(const Startup& startup) {
  std::string machine = os::machine_identity() + "\n" + startup.config.name + "\n";
  for (const std::string& text : startup.peer_urls) {
    config::Url url;
    if (config::parse_url(text, url).empty()) machine += url.host + "\n";
  }
  return machine;
}

// A copy by a tool has another inode, and a copy of the disk is on another machine or path.
absl::StatusOr<std::string> file_location(const Startup& startup, const std::string& path) {
  KEELSON_ASSIGN_OR_RETURN(const std::string file, os::file_identity(path));
  return member_machine(startup) + file;
}

absl::StatusOr<std::string> backend_location(const Startup& startup, const base::Clock& clock) {
  const config::Config& config = startup.config;
  switch (config.backend) {
    case base::Backend::kNative:
      return file_location(startup, config.data_dir + "/member");
    case base::Backend::kSqlite:
      return file_location(startup, config.sql.url);
    case base::Backend::kPostgres:
      return database_location(config.sql);
    case base::Backend::kMysql:
      return mysql_location(config.sql);
    case base::Backend::kMemory:
      break;
  }
  return os::machine_identity() + "\n" + config.name + "\n" +
         std::to_string(clock.wall().since_epoch.count());
}

// REQUIRES: the backend is durable.
absl::StatusOr<std::string> backend_place(const Startup& startup) {
  const config::Config& config = startup.config;
  if (config.backend == base::Backend::kMysql) return mysql_location(config.sql);
  if (config.backend != base::Backend::kPostgres) {
    const bool native = config.backend == base::Backend::kNative;
    return member_machine(startup) + absolute_path(native ? config.data_dir : config.sql.url);
  }
  Conninfo parameters;
  KEELSON_RETURN_IF_ERROR(base::to_status(config::read_conninfo(config.sql.url, parameters)));
  const std::string database = parameters[parameters["dbname"].empty() ? "user" : "dbname"];
  return database_address(parameters) + "\n" + database + "\n" + config.sql.schema;
}

std::string digest_in_namespace(const std::string& text, const Runtime& runtime) {
  constexpr size_t kHexDigits = 32;
  const std::unique_ptr<base::Sha256> digest = runtime.digests.sha256();
  digest->update(os::pod_namespace() + "\n" + text);
  return backup::hex_digest(*digest).substr(0, kHexDigits);
}

}  // namespace

absl::StatusOr<std::string> store_location(const Startup& startup, const Runtime& runtime) {
  KEELSON_ASSIGN_OR_RETURN(const std::string location, backend_location(startup, runtime.clock));
  return digest_in_namespace(location, runtime);
}

absl::StatusOr<std::string> store_place(const Startup& startup, const Runtime& runtime) {
  if (!startup.backend().durable) return "";
  KEELSON_ASSIGN_OR_RETURN(const std::string place, backend_place(startup));
  return digest_in_namespace(place, runtime);
}

std::string absolute_path(const std::string& path) {
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(path, error);
  return error ? path : absolute.string();
}

}  // namespace keelson::main
