#include "backends/places/locate.h"

#include <set>

#include "api/base/status.h"
#include "backends/mysql/mysql_database.h"
#include "backends/places/other_schemas.h"
#include "backends/postgres/postgres_database.h"
#include "backends/sql/tables/found_store.h"
#include "backends/sql/tables/schema.h"
#include "backends/sqlite/sqlite_database.h"
#include "backends/sqlite/unfinished.h"

namespace keelson::places {

namespace {

// In ascending order of evidence that a database is the one that is meant.
enum class Contents : uint8_t { kUnreachable, kNoPrivilege, kNothing, kKineTable, kStore };

struct Probe {
  Contents contents = Contents::kUnreachable;
  ClusterId cluster;  // of a store
  SqlPlace at;
  absl::Status error;  // of connecting
};

bool may_create_tables(sql::Session& session, const std::string& schema) {
  bool allowed = true;
  const sql::Param name = sql::Text{schema};
  (void)session.execute(
      "SELECT 1 WHERE NOT coalesce((SELECT has_schema_privilege(oid, 'CREATE') FROM pg_namespace "
      "WHERE CAST(nspname AS TEXT) = CAST($1 AS TEXT)), "
      "has_database_privilege(current_database(), 'CREATE'))",
      {&name, 1}, [&](const sql::Row&) { allowed = false; });
  return allowed;
}

// Where the role may not look, it finds nothing.
Probe probe(const std::string& url, const std::string& schema) {
  Probe out;
  out.at.database = make_postgres_database(url, schema);
  auto connected = out.at.database->connect({});
  out.error = connected.status();
  if (!out.error.ok()) return out;
  out.at.session = *std::move(connected);
  sql::Session& session = *out.at.session;
  if (session.has_table("schema_version").value_or(false)) {
    out.contents = Contents::kStore;
    out.cluster = sql::read_cluster_id(session).value_or(ClusterId());
  } else if (!may_create_tables(session, schema)) {
    out.contents = Contents::kNoPrivilege;
  } else {
    const bool kine = session.has_foreign_table("kine").value_or(false);
    out.contents = kine ? Contents::kKineTable : Contents::kNothing;
  }
  return out;
}

std::string shown_database(const std::string& url) {
  return shown({Kind::kPostgres, url});
}

constexpr const char* kNameTheDatabase = "name the database in the URL with the parameter dbname=";

absl::Status choose_database(Endpoint& store, const std::string& schema) {
  Contents best = Contents::kUnreachable;
  ClusterId cluster;
  for (const std::string& url : store.places) {
    const Probe found = probe(url, schema);
    if (found.contents > best) {
      best = found.contents;
      cluster = found.cluster;
      store.place = url;
    } else if (found.contents == Contents::kStore && found.cluster != cluster) {
      return absl::FailedPreconditionError("the URL can mean " + shown_database(store.place) +
                                           " or " + shown_database(url) +
                                           ", and both have a store: " + kNameTheDatabase);
    }
  }
  return absl::OkStatus();
}

// Has no session if the file is missing, in use or unreadable.
SqlPlace open_read_only(const std::string& path, base::FileSystem& files, base::Digests& digests) {
  SqlPlace out;
  if (!files.exists(path)) return out;
  auto database = sqlite::SqliteDatabase::open({path}, files, digests);
  if (!database.ok()) return out;
  out.session = (*database)->connect_read_only().value_or(nullptr);
  out.database = *std::move(database);
  return out;
}

// A schema that a restore or migration has written to, and no server since; "" if there is none.
// Only a mix-up with the default schema is likely. Creating `schema` beforehand shows intent.
std::string find_unserved_schema(const SqlPlace& at, const std::string& schema) {
  std::vector<std::string> others;
  const sql::Param own = sql::Text{schema};
  (void)at.session->execute(
      "SELECT CAST(schemaname AS TEXT) FROM pg_tables WHERE tablename = 'log_head' AND "
      "'keelson' IN (CAST(schemaname AS TEXT), CAST($1 AS TEXT)) AND NOT EXISTS "
      "(SELECT 1 FROM pg_namespace WHERE CAST(nspname AS TEXT) = CAST($1 AS TEXT))",
      {&own, 1}, [&](const sql::Row& row) { others.emplace_back(row.text(0)); });
  for (const std::string& other : others) {
    const std::string prefix = postgres::quoted_name(other) + ".";
    if (sql::is_unserved_copy(*at.session, prefix)) return other;
  }
  return "";
}

}  // namespace

std::unique_ptr<sql::Database> make_postgres_database(const std::string& url,
                                                      const std::string& schema) {
  postgres::PostgresOptions options;
  options.url = url;
  options.schema = schema;
  options.listen = false;
  // Transactions are idle while hashes are computed.
  options.idle_limit = "0";
  return std::make_unique<postgres::PostgresDatabase>(std::move(options));
}

std::vector<std::string> existing_files(const std::vector<std::string>& names,
                                        base::FileSystem& files) {
  std::vector<std::string> out;
  std::set<std::string> seen;
  for (const std::string& name : names) {
    const absl::StatusOr<std::string> resolved = files.resolve(name);
    if (!resolved.ok()) continue;
    const bool exists = files.exists(name) || files.exists(sqlite::unfinished_marker(name, files));
    if (exists && seen.insert(*resolved).second) out.push_back(name);
  }
  return out;
}

absl::Status locate(Endpoint& store, const std::string& schema, base::FileSystem& files) {
  if (store.kind == Kind::kPostgres) {
    return choose_database(store, store.schema.empty() ? schema : store.schema);
  }
  if (store.kind == Kind::kMysql) return absl::OkStatus();
  const std::vector<std::string> found = existing_files(store.places, files);
  if (found.size() > 1) {
    return absl::FailedPreconditionError(
        "the URL can mean the file " + found[0] + " or " + found[1] +
        ", and both exist: rename one of them, together with its -wal file");
  }
  if (!found.empty()) store.place = found[0];
  return absl::OkStatus();
}

absl::StatusOr<StoresElsewhere> locate_database(std::string& url,
                                                const std::vector<std::string>& places,
                                                const std::string& schema, bool must_exist) {
  const std::string preferred = places.empty() ? url : places.front();
  Probe own = probe(preferred, schema);
  if (own.error.ok()) url = preferred;
  if (url != preferred) own = probe(url, schema);
  KEELSON_RETURN_IF_ERROR(own.error);
  if (own.contents == Contents::kStore) return StoresElsewhere();
  for (const std::string& other : places) {
    if (other != url && probe(other, schema).contents == Contents::kStore)
      return StoresElsewhere{.database = shown_database(other)};
  }
  if (must_exist) {
    return absl::FailedPreconditionError(
        "the server would start empty in the schema " + schema +
        ", which clusters with another search_path would share: pass --backend-schema, with a "
        "different name for each cluster in the database");
  }
  KEELSON_RETURN_IF_ERROR(check_other_schemas(*own.at.session, schema));
  return StoresElsewhere{.unserved_schema = find_unserved_schema(own.at, schema)};
}

bool has_unserved_copy(const std::string& path, base::FileSystem& files, base::Digests& digests) {
  const SqlPlace at = open_read_only(path, files, digests);
  return at.session != nullptr && sql::is_unserved_copy(*at.session, "");
}

std::vector<std::string> find_kine_tables(const Endpoint& store, base::FileSystem& files,
                                          base::Digests& digests) {
  SqlPlace at;
  std::string_view query = "SELECT name FROM sqlite_master WHERE type = 'table' AND name = 'kine'";
  if (store.kind == Kind::kPostgres) {
    at = probe(store.place, store.schema).at;
    query = "SELECT quote_ident(schemaname) || '.kine' FROM pg_tables WHERE tablename = 'kine'";
  } else if (store.kind == Kind::kMysql) {
    at.database = std::make_unique<mysql::MysqlDatabase>(mysql::MysqlOptions{.dsn = store.mysql});
    at.session = at.database->connect({}).value_or(nullptr);
    query = "SHOW TABLES LIKE 'kine'";
  } else {
    at = open_read_only(store.place, files, digests);
  }
  std::vector<std::string> tables;
  if (at.session == nullptr) return tables;
  (void)at.session->execute(query, {},
                            [&](const sql::Row& row) { tables.emplace_back(row.text(0)); });
  std::erase_if(tables, [&](const std::string& table) {
    bool empty = true;
    const absl::Status error = at.session->execute("SELECT 1 FROM " + table + " LIMIT 1", {},
                                                   [&](const sql::Row&) { empty = false; });
    return error.ok() && empty;  // the table may belong to kine's own role
  });
  return tables;
}

}  // namespace keelson::places
