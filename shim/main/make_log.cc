#include "shim/main/make_log.h"

#include <unistd.h>

#include <utility>

#include "api/base/status.h"
#include "backends/memory/memory_log.h"
#include "backends/native/native_log.h"
#include "backends/postgres/postgres_database.h"
#include "backends/sql/sql_log.h"
#include "backends/sqlite/sqlite_database.h"
#include "shim/main/join.h"
#include "shim/main/options.h"

namespace keelson::main {

namespace {

using LogPtr = std::unique_ptr<backends::Log>;

LogPtr make_memory(const ServeOptions& options, const Runtime& runtime) {
  memory::MemoryLogOptions log_options;
  log_options.peer_urls = options.peer_urls;
  return std::make_unique<memory::MemoryLog>(std::move(log_options), runtime.threads);
}

std::string make_native(const ServeOptions& options, const Runtime& runtime, crypt::Keeper& keeper,
                        native::Connect connect, LogPtr& out) {
  native::NativeOptions log_options = native_options(options);
  log_options.seed = runtime.random.next();
  if (options.joins) {
    const absl::StatusOr<backends::Identity> place = find_place(options, runtime);
    if (!place.ok()) return base::error_text(place.status());
    log_options.joins = *place;
  }
  out = std::make_unique<native::NativeLog>(
      std::move(log_options),
      native::NativeParts{runtime.files, runtime.digests, runtime.clock, runtime.threads,
                          runtime.logger, runtime.metrics, &keeper, std::move(connect)});
  return "";
}

LogPtr make_sql(const ServeOptions& options, const Runtime& runtime, crypt::Keeper& keeper,
                std::unique_ptr<sql::Database> database) {
  sql::SqlOptions log_options;
  log_options.housekeeping.name = options.name;
  log_options.housekeeping.peer_urls = options.peer_urls;
  log_options.housekeeping.client_urls = options.client_urls;
  // What the log holds cannot be followed any further, and nothing may be acknowledged any more.
  log_options.fatal = [](const std::string&) { _exit(1); };
  // Steps of SQLite hold up its one writer, so they are small.
  if (database->exclusive()) log_options.housekeeping.step_bytes = uint64_t{4} << 20;
  return std::make_unique<sql::SqlLog>(
      std::move(log_options), std::move(database),
      sql::SqlParts{runtime.digests, runtime.clock, runtime.threads, runtime.random, runtime.logger,
                    runtime.metrics, &keeper});
}

std::string make_sqlite(const ServeOptions& options, const Runtime& runtime, crypt::Keeper& keeper,
                        LogPtr& out) {
  std::unique_ptr<sqlite::SqliteDatabase> database;
  std::string wrong =
      sqlite::SqliteDatabase::open({options.sql.url}, runtime.files, runtime.digests, database);
  if (!wrong.empty()) return wrong;
  if (!database->warning().empty()) {
    KEELSON_LOG(runtime.logger, kWarn, database->warning(), {"path", options.sql.url});
  }
  out = make_sql(options, runtime, keeper, std::move(database));
  return "";
}

LogPtr make_postgres(const ServeOptions& options, const Runtime& runtime, crypt::Keeper& keeper) {
  postgres::PostgresOptions database{options.sql.url, options.sql.schema, options.sql.listen};
  return make_sql(options, runtime, keeper,
                  std::make_unique<postgres::PostgresDatabase>(std::move(database)));
}

}  // namespace

std::string make_log(const ServeOptions& options, const Runtime& runtime, crypt::Keeper& keeper,
                     native::Connect connect, std::unique_ptr<backends::Log>& out) {
  if (!options.encryption_file.empty() && options.backend == "memory")
    return "--encryption-config has nothing to protect: --backend=memory stores nothing";
  if (options.force_new_cluster && options.backend != "native")
    return "--force-new-cluster is for --backend=native: others have no members to lose";
  if (options.backend == "sqlite") return make_sqlite(options, runtime, keeper, out);
  if (options.backend == "native")
    return make_native(options, runtime, keeper, std::move(connect), out);
  if (options.backend == "memory") out = make_memory(options, runtime);
  if (options.backend == "postgres") out = make_postgres(options, runtime, keeper);
  return out != nullptr ? "" : "unknown backend " + options.backend;
}

}  // namespace keelson::main
