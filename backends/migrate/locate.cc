#include "backends/migrate/locate.h"

#include <set>

#include "api/base/status.h"
#include "backends/migrate/sql_place.h"
#include "backends/sql/schema.h"
#include "backends/sql/text.h"
#include "backends/sqlite/unfinished.h"

namespace keelson::migrate {

namespace {

// In ascending order of evidence that a database is the one that is meant.
enum class Contents : uint8_t { kUnreachable, kNothing, kKineTable, kStore };

struct Probe {
  Contents contents = Contents::kUnreachable;
  int64_t cluster = 0;  // of a store
  SqlPlace at;
  sql::SqlError error;  // of connecting
};

// Where the role may not look, it finds nothing.
Probe probe(const std::string& url, const std::string& schema) {
  Probe out;
  out.at.database = make_postgres_database(url, schema);
  out.error = out.at.database->connect(false, out.at.session);
  if (!out.error.ok()) return out;
  sql::Session& session = *out.at.session;
  bool found = false;
  if (session.has_table("schema_version", found).ok() && found) {
    out.contents = Contents::kStore;
    (void)session.execute(out.at.sql(sql::statements::kIdentity), {},
                          [&](const sql::Row& row) { out.cluster = row.integer(0); });
  } else {
    const bool kine = session.has_table_anywhere("kine", found).ok() && found;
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
  int64_t cluster = 0;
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
    const std::string prefix = "\"" + sql::replaced(other, {{"\"", "\"\""}}) + "\".";
    const sql::Param unfinished = sql::kBeingFilled;
    bool unserved = false;
    (void)at.session->execute(
        sql::replaced("SELECT 1 FROM {s}log_head, {s}schema_version WHERE version = $1 OR "
                      "(seq = 1 AND NOT EXISTS (SELECT 1 FROM {s}log))",
                      {{"{s}", prefix}}),
        {&unfinished, 1}, [&](const sql::Row&) { unserved = true; });
    if (unserved) return other;
  }
  return "";
}

}  // namespace

std::vector<std::string> existing_files(const std::vector<std::string>& names,
                                        base::FileSystem& files) {
  std::vector<std::string> out;
  std::set<std::string> seen;
  for (const std::string& name : names) {
    std::string resolved;
    if (!files.resolve(name, resolved).ok()) continue;
    const bool exists = files.exists(name) || files.exists(sqlite::unfinished_marker(name, files));
    if (exists && seen.insert(resolved).second) out.push_back(name);
  }
  return out;
}

absl::Status locate(Endpoint& store, const std::string& schema, base::FileSystem& files) {
  if (store.kind == Kind::kPostgres) {
    return choose_database(store, store.schema.empty() ? schema : store.schema);
  }
  const std::vector<std::string> found = existing_files(store.places, files);
  if (found.size() > 1) {
    return absl::FailedPreconditionError(
        "the URL can mean the file " + found[0] + " or " + found[1] +
        ", and both exist: rename one of them, together with its -wal file");
  }
  if (!found.empty()) store.place = found[0];
  return absl::OkStatus();
}

absl::Status locate_database(std::string& url, const std::vector<std::string>& places,
                             const std::string& schema) {
  const std::string preferred = places.empty() ? url : places.front();
  Probe own = probe(preferred, schema);
  if (own.error.ok()) url = preferred;
  if (url != preferred) own = probe(url, schema);
  if (!own.error.ok() || own.contents == Contents::kStore) return own.error.status();
  for (const std::string& other : places) {
    if (other == url || probe(other, schema).contents != Contents::kStore) continue;
    // Both may be one database, whose tables another instance has just created.
    if (probe(url, schema).contents == Contents::kStore) return absl::OkStatus();
    return absl::FailedPreconditionError("the server would start empty on " + shown_database(url) +
                                         ", but the URL can also mean " + shown_database(other) +
                                         ", which has a store: " + kNameTheDatabase);
  }
  const std::string other = find_unserved_schema(own.at, schema);
  if (other.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the server would start empty in the schema " + schema +
      ", but a restore or migration wrote to the schema " + other +
      ", which no server has used: pass --backend-schema=" + other +
      ", or to start empty, first run CREATE SCHEMA " + schema);
}

}  // namespace keelson::migrate
