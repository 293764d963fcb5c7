#include "backends/postgres/server_settings.h"

#include <libpq-fe.h>

#include <memory>

#include "api/base/status.h"
#include "backends/postgres/primary.h"

namespace keelson::postgres {

namespace {

constexpr char kSettingsQuery[] =
    "SELECT CAST(name AS TEXT), setting FROM pg_catalog.pg_settings WHERE name IN ('fsync', "
    "'full_page_writes', 'synchronous_commit', 'synchronous_standby_names', 'autovacuum', "
    "'default_transaction_read_only', 'default_transaction_isolation', 'statement_timeout', "
    "'lock_timeout', 'transaction_timeout', 'idle_session_timeout', 'server_version')";

// Any role may read these. Background processes have no user or no database. Limits of roles and
// databases do not apply to superusers.
constexpr char kLoadQuery[] =
    "WITH others AS (SELECT datname, usename FROM pg_catalog.pg_stat_activity "
    "WHERE usename IS NOT NULL AND datname IS NOT NULL AND pid <> pg_backend_pid()) "
    "SELECT (SELECT count(*) FROM pg_catalog.pg_stat_replication), (SELECT count(*) FROM others), "
    "(SELECT sum(CASE name WHEN 'max_connections' THEN 1 ELSE -1 END * CAST(setting AS INT)) "
    "FROM pg_catalog.pg_settings WHERE name IN ('max_connections', 'reserved_connections', "
    "'superuser_reserved_connections')), "
    "(SELECT count(*) FROM others WHERE usename = r.rolname), "
    "CAST(CASE WHEN r.rolsuper THEN -1 ELSE r.rolconnlimit END AS BIGINT), "
    "(SELECT count(*) FROM others WHERE datname = d.datname), "
    "CAST(CASE WHEN r.rolsuper THEN -1 ELSE d.datconnlimit END AS BIGINT) "
    "FROM pg_catalog.pg_roles r, pg_catalog.pg_database d "
    "WHERE r.rolname = session_user AND d.datname = current_database()";

absl::StatusOr<ServerSettings> query_settings(const std::string& url,
                                              const std::shared_ptr<sql::Sockets>& sockets) {
  std::unique_ptr<Connection> connection;
  ServerFacts facts;
  KEELSON_RETURN_IF_ERROR(Primary(url).connect(sockets, connection, facts));
  ServerSettings out;
  out.pooled = facts.pooled;
  const auto add_value = [&](const sql::Row& row) { out.values.emplace(row.text(0), row.text(1)); };
  KEELSON_RETURN_IF_ERROR(connection->query(kSettingsQuery, {}, add_value));
  const auto set_load = [&](const sql::Row& row) {
    int column = 0;
    for (int64_t* field :
         {&out.standbys, &out.connections, &out.max_connections, &out.role_connections,
          &out.max_role_connections, &out.database_connections, &out.max_database_connections}) {
      *field = row.integer(column++);
    }
  };
  KEELSON_RETURN_IF_ERROR(connection->query(kLoadQuery, {}, set_load));
  return out;
}

}  // namespace

absl::StatusOr<ServerSettings> read_server_settings(const std::string& url, base::Threads& threads,
                                                    base::Duration timeout) {
  const auto sockets = std::make_shared<sql::Sockets>();
  return sql::run_with_timeout(
      threads, timeout, [&] { return query_settings(url, sockets); }, [&] { sockets->close(); });
}

TlsFiles tls_files(const std::string& url) {
  const std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)> options(
      PQconninfoParse(url.c_str(), nullptr), &PQconninfoFree);
  TlsFiles out;
  for (const PQconninfoOption* at = options.get(); at != nullptr && at->keyword != nullptr; ++at) {
    if (at->val == nullptr) continue;
    const std::string_view keyword = at->keyword, value = at->val;
    if (keyword == "sslrootcert" && value != "system") out.ca_file = value;
    if (keyword == "sslcert") out.cert_file = value;
  }
  return out;
}

}  // namespace keelson::postgres
