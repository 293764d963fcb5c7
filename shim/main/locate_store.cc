#include "shim/main/locate_store.h"

#include "api/base/status.h"
#include "backends/native/startup/stopped_member.h"
#include "backends/native/startup/unfinished.h"
#include "backends/places/locate.h"
#include "backends/sqlite/unfinished.h"
#include "shim/config/store_url.h"
#include "shim/main/diagnostics.h"

namespace keelson::main {

namespace {

void report_problem(const config::Note& note, Startup& startup, const Runtime& runtime) {
  const auto& [name, value] = note.fields.front();
  KEELSON_LOG(runtime.logger, kWarn, note.message, {name, value}, {"advice", note.advice});
  startup.findings.push_back(config_findings({note}).front());
}

std::optional<places::Kind> kind_shared_with_kine(base::Backend backend) {
  switch (backend) {
    case base::Backend::kSqlite:
      return places::Kind::kSqlite;
    case base::Backend::kPostgres:
      return places::Kind::kPostgres;
    case base::Backend::kMysql:
      return places::Kind::kMysql;
    case base::Backend::kNative:
    case base::Backend::kMemory:
      break;
  }
  return std::nullopt;
}

// A migration within kine's database leaves its table behind.
void warn_about_kine_tables(Startup& startup, const Runtime& runtime) {
  const std::optional<places::Kind> kind = kind_shared_with_kine(startup.config.backend);
  if (!kind) return;
  const places::Endpoint store{.kind = *kind,
                               .place = startup.config.sql.url,
                               .schema = startup.config.sql.schema,
                               .mysql = startup.config.sql.mysql};
  for (const std::string& table : places::find_kine_tables(store, runtime.files, runtime.digests)) {
    startup.encryption_warning =
        "kine's table is still in the database, and --encryption-config does not encrypt it";
    report_problem(
        config::problem(
            startup.encryption_warning, {"table", table},
            "If this cluster was migrated from it, it holds the Secrets as kine stored them. "
            "Remove it as migration.md describes, and restart the server."),
        startup, runtime);
  }
}

void report_ignored_store(const std::string& found, Startup& startup, const Runtime& runtime) {
  report_problem(config::problem("ignoring the " + found + " store in the data directory",
                                 {"data-dir", startup.config.data_dir},
                                 "To serve it, pass --backend=" + found +
                                     ". Otherwise remove it, or use another --data-dir."),
                 startup, runtime);
}

// Tools such as kwokctl restore a snapshot into the data directory, and start the server with the
// flags that it had before. A store that a server has used is not loaded: it may be left over.
void locate_memory(Startup& startup, const Runtime& runtime) {
  const std::string& data_dir = startup.config.data_dir;
  if (startup.restored) {
    config::Note note = config::problem(
        "loading the restored data directory into memory", {"data-dir", data_dir},
        "Writes are not saved, so each start returns to the restored state. Pass --backend=native "
        "to keep them, or empty the directory to start without data.");
    note.may_be_intended = true;
    report_problem(note, startup, runtime);
  } else if (runtime.files.exists(data_dir + "/member")) {
    report_ignored_store("native", startup, runtime);
  }
  if (runtime.files.exists(data_dir + "/keelson.sqlite"))
    report_ignored_store("sqlite", startup, runtime);
}

absl::Status locate_sqlite(Startup& startup, const Runtime& runtime) {
  std::string& path = startup.config.sql.url;
  const std::vector<std::string> found =
      places::existing_files(startup.config.sql.places, runtime.files);
  if (!found.empty() && found[0] != path) {
    KEELSON_LOG(runtime.logger, kWarn, "using an existing SQLite file that the URL can also mean",
                {"path", found[0]}, {"instead-of", path});
    path = found[0];
  }
  const bool default_file = path == startup.default_sqlite_file();
  for (size_t i = 1; i < found.size(); ++i) {
    if (default_file && found[i] == config::kKineDefaultFile &&
        places::has_unserved_copy(found[i], runtime.files, runtime.digests))
      startup.elsewhere.unserved_file = found[i];
    report_problem(
        config::problem("ignoring another SQLite file that the URL can mean", {"ignored", found[i]},
                        "If it has the data, move it and its -wal file to " + path +
                            " while the server is stopped. Otherwise rename it."),
        startup, runtime);
  }
  return sqlite::refuse_unfinished(path, runtime.files);
}

}  // namespace

absl::Status locate_store(Startup& startup, const Runtime& runtime) {
  if (startup.config.backend == base::Backend::kSqlite)
    KEELSON_RETURN_IF_ERROR(locate_sqlite(startup, runtime));
  if (!startup.config.data_dir.empty()) {
    KEELSON_RETURN_IF_ERROR(native::refuse_unfinished(startup.config.data_dir, runtime.files));
    if (!startup.initialized) {
      KEELSON_RETURN_IF_ERROR(
          sqlite::refuse_unfinished(startup.default_sqlite_file(), runtime.files));
    }
    native::StoppedMember member(runtime.files, startup.native_database(), startup.wal_dir());
    startup.restored = member.is_unserved_seed();
    if (startup.config.backend == base::Backend::kMemory) locate_memory(startup, runtime);
    // A native store that was in use is normal here: a migration to SQL leaves its source behind.
    if (startup.backend().sql && startup.restored) report_ignored_store("native", startup, runtime);
  }
  config::SqlConfig& database = startup.config.sql;
  switch (startup.config.backend) {
    case base::Backend::kPostgres: {
      const bool must_exist = database.schema.empty();
      if (must_exist) database.schema = config::kDefaultSchema;
      KEELSON_ASSIGN_OR_RETURN(
          startup.elsewhere,
          places::locate_database(database.url, database.places, database.schema, must_exist));
      break;
    }
    case base::Backend::kSqlite:  // located first, so that its errors take precedence
    case base::Backend::kMysql:
    case base::Backend::kNative:
    case base::Backend::kMemory:
      break;
  }
  if (!startup.flags().text("encryption-config").empty()) warn_about_kine_tables(startup, runtime);
  return absl::OkStatus();
}

}  // namespace keelson::main
