#include "shim/main/make_log.h"

#include <unistd.h>

#include <utility>

#include "api/base/status.h"
#include "backends/memory/memory_log.h"
#include "backends/native/native_log.h"
#include "backends/postgres/postgres_database.h"
#include "backends/sql/sql_log.h"
#include "backends/sqlite/sqlite_database.h"
#include "backends/values/spill_writer.h"
#include "shim/cluster/join.h"
#include "shim/discovery/resolver.h"
#include "shim/main/options.h"
#include "shim/os/posix_file.h"

namespace keelson::main {

namespace {

using LogPtr = std::unique_ptr<backends::Log>;

LogPtr make_memory(const ServeOptions& options, const Runtime& runtime) {
  memory::MemoryLogOptions log_options;
  log_options.peer_urls = options.peer_urls;
  return std::make_unique<memory::MemoryLog>(std::move(log_options), runtime.threads);
}

absl::StatusOr<LogPtr> make_native(const ServeOptions& options, const Runtime& runtime,
                                   crypt::KeyManager& key_manager, native::Connect connect) {
  native::NativeOptions log_options = native_options(options);
  log_options.seed = runtime.random.next();
  if (options.joins) {
    discovery::Resolver resolver(runtime.logger);
    const auto same_urls = [&](const auto& a, const auto& b) { return resolver.same_urls(a, b); };
    KEELSON_ASSIGN_OR_RETURN(log_options.joins,
                             cluster::join_existing(cluster_options(options), runtime, same_urls));
  }
  return std::make_unique<native::NativeLog>(
      std::move(log_options),
      native::NativeParts{runtime.files, runtime.digests, runtime.clock, runtime.threads,
                          runtime.logger, runtime.metrics, &key_manager, std::move(connect)});
}

values::SpillOptions spill_options(const ServeOptions& options) {
  values::SpillOptions out;
  out.directory = options.value_cache_dir;
  if (out.directory.empty() && options.backend == "sqlite") {
    out.directory = base::folder_of(options.sql.url);
  } else if (out.directory.empty()) {
    // Nothing else needs a data directory with PostgreSQL, so it may not be set or exist yet.
    out.directory = options.data_dir.empty() ? options.name + ".etcd" : options.data_dir;
    out.create_directory = true;
  }
  out.directory_in_memory = os::on_tmpfs(out.directory);
  out.min_value_bytes = options.min_evicted_value_bytes();
  out.max_load_bytes = options.memory_refuse_bytes;
  return out;
}

LogPtr make_sql(const ServeOptions& options, const Runtime& runtime, crypt::KeyManager& key_manager,
                std::unique_ptr<sql::Database> database) {
  sql::SqlOptions log_options;
  log_options.housekeeping.name = options.name;
  log_options.housekeeping.peer_urls = options.peer_urls;
  log_options.housekeeping.client_urls = options.client_urls;
  // What the log holds cannot be followed any further, and nothing may be acknowledged any more.
  log_options.fatal = [](const std::string&) { _exit(1); };
  // Steps of SQLite hold up its one writer, so they are small.
  if (database->exclusive()) log_options.housekeeping.step_bytes = uint64_t{4} << 20;
  if (options.sql.poll_interval.count() > 0 && !database->exclusive()) {
    log_options.poll = log_options.poll_beside_notifications = options.sql.poll_interval;
  }
  log_options.max_unapplied_bytes = size_t{16} << 20;
  database =
      sql::with_timing(std::move(database), options.sql.timing, runtime.clock, runtime.logger);
  return std::make_unique<sql::SqlLog>(
      std::move(log_options), std::move(database),
      sql::SqlParts{runtime.digests, runtime.clock, runtime.threads, runtime.random, runtime.logger,
                    runtime.metrics, &key_manager},
      std::make_unique<values::SpillWriter>(
          spill_options(options),
          values::SpillParts{runtime.files, runtime.clock, runtime.logger, runtime.metrics}));
}

absl::StatusOr<LogPtr> make_sqlite(const ServeOptions& options, const Runtime& runtime,
                                   crypt::KeyManager& key_manager) {
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<sqlite::SqliteDatabase> database,
                           sqlite::SqliteDatabase::open({options.sql.url, options.unsafe_no_fsync},
                                                        runtime.files, runtime.digests));
  if (!database->warning().empty()) {
    KEELSON_LOG(runtime.logger, kWarn, database->warning(), {"path", options.sql.url});
  }
  return make_sql(options, runtime, key_manager, std::move(database));
}

LogPtr make_postgres(const ServeOptions& options, const Runtime& runtime,
                     crypt::KeyManager& key_manager) {
  postgres::PostgresOptions database{options.sql.url, options.sql.schema, options.sql.listen};
  return make_sql(options, runtime, key_manager,
                  std::make_unique<postgres::PostgresDatabase>(std::move(database)));
}

}  // namespace

[[gnu::weak]] absl::StatusOr<LogPtr> make_log(const ServeOptions& options, const Runtime& runtime,
                                              crypt::KeyManager& key_manager,
                                              native::Connect connect) {
  if (!options.encryption_file.empty() && options.backend == "memory") {
    return absl::InvalidArgumentError(
        "--encryption-config cannot be used with --backend=memory, which stores nothing at rest");
  }
  if (options.force_new_cluster && options.backend != "native") {
    return absl::InvalidArgumentError(
        "--force-new-cluster requires --backend=native: other backends have no Raft membership");
  }
  if (options.backend == "native")
    return make_native(options, runtime, key_manager, std::move(connect));
  if (options.backend == "postgres") return make_postgres(options, runtime, key_manager);
  if (options.backend == "sqlite") return make_sqlite(options, runtime, key_manager);
  if (options.backend == "memory") return make_memory(options, runtime);
  return absl::InvalidArgumentError("unknown backend " + options.backend);
}

}  // namespace keelson::main
