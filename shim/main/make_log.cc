#include "shim/main/make_log.h"

#include <unistd.h>

#include <utility>

#include "api/base/status.h"
#include "backends/memory/memory_log.h"
#include "backends/mysql/mysql_database.h"
#include "backends/native/database/checkpoint_file.h"
#include "backends/native/native_log.h"
#include "backends/postgres/postgres_database.h"
#include "backends/sql/driver/timed_database.h"
#include "backends/sql/sql_log.h"
#include "backends/sqlite/sqlite_database.h"
#include "backends/storage/values/spill_writer.h"
#include "shim/cluster/join.h"
#include "shim/discovery/resolver.h"
#include "shim/main/network_options.h"
#include "shim/main/options.h"
#include "shim/os/identity.h"
#include "shim/os/posix_file.h"

namespace keelson::main {

namespace {

using LogPtr = std::unique_ptr<backends::Log>;

absl::StatusOr<std::unique_ptr<native::CheckpointFile>> open_restored(const std::string& path,
                                                                      base::FileSystem& files) {
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<base::File> file,
                           files.open(path, base::OpenMode::kRead, 0));
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<native::CheckpointFile> rows,
                           native::CheckpointFile::open(std::move(file)));
  if (rows->sealed()) {
    return absl::FailedPreconditionError(
        "it is encrypted; pass --backend=native and its --encryption-config");
  }
  KEELSON_RETURN_IF_ERROR(rows->check_pages());
  return rows;
}

absl::StatusOr<LogPtr> make_memory(const Startup& startup, const Runtime& runtime) {
  memory::MemoryLogOptions log_options;
  log_options.peer_urls = startup.peer_urls;
  if (startup.restored) {
    auto rows = open_restored(startup.native_database(), runtime.files);
    KEELSON_RETURN_IF_ERROR(base::with_context(
        "cannot load the restored data directory " + startup.config.data_dir, rows.status()));
    log_options.initial_state = *std::move(rows);
  }
  return std::make_unique<memory::MemoryLog>(std::move(log_options), runtime.threads);
}

absl::StatusOr<LogPtr> make_native(const Startup& startup, const Runtime& runtime,
                                   crypt::KeyManager& key_manager, PeerHooks peers) {
  native::NativeOptions log_options = native_options(startup);
  log_options.seed = runtime.random.next();
  if (startup.joins) {
    discovery::Resolver resolver(runtime.logger);
    const auto same_urls = [&](const auto& a, const auto& b) { return resolver.same_urls(a, b); };
    KEELSON_ASSIGN_OR_RETURN(log_options.joins,
                             cluster::join_existing(cluster_options(startup), runtime, same_urls));
  }
  return std::make_unique<native::NativeLog>(
      std::move(log_options),
      native::NativeParts{runtime.files, runtime.digests, runtime.clock, runtime.threads,
                          runtime.logger, runtime.metrics, &key_manager, std::move(peers.connect),
                          /*pass_time=*/nullptr, std::move(peers.check_force)});
}

values::SpillOptions spill_options(const Startup& startup) {
  values::SpillOptions out;
  out.directory = startup.flags().text("value-cache-dir");
  if (out.directory.empty() && startup.backend().has_files()) {
    out.directory = base::folder_of(startup.config.sql.url);
  } else if (out.directory.empty()) {
    out.directory = startup.data_dir();
    out.create_directory = true;
  }
  out.directory_in_memory = os::on_tmpfs(out.directory);
  out.min_value_bytes = startup.min_evicted_value_bytes();
  out.max_load_bytes = startup.memory.start;
  return out;
}

LogPtr make_sql(const Startup& startup, const Runtime& runtime, crypt::KeyManager& key_manager,
                std::unique_ptr<sql::Database> database) {
  sql::SqlOptions log_options;
  log_options.name = startup.config.name;
  log_options.peer_urls = startup.peer_urls;
  log_options.client_urls = startup.client_urls();
  log_options.data_dir = startup.data_dir();
  log_options.backend = startup.backend().name;
  log_options.admit = startup.admit_database;
  log_options.may_remember = startup.may_remember_database;
  // What the log holds cannot be followed any further, and nothing may be acknowledged any more.
  log_options.fatal = [](const std::string&) { _exit(1); };
  // Checkpoints of SQLite hold up its one writer, so they are small.
  if (database->exclusive()) log_options.checkpoint_bytes = uint64_t{4} << 20;
  const config::Values& flags = startup.flags();
  const base::Duration poll = flags.duration("datastore-poll-interval");
  if (flags.is_set("datastore-poll-interval") && poll.count() > 0 && !database->exclusive())
    log_options.poll = log_options.poll_beside_notifications = poll;
  sql::TimingOptions timing;
  if (flags.is_set("endpoint")) {
    timing = {flags.duration("slow-sql-threshold"), flags.duration("slow-sql-warning-threshold"),
              flags.duration("datastore-connection-max-lifetime")};
  }
  log_options.max_unapplied_bytes = size_t{16} << 20;
  database = sql::with_timing(std::move(database), timing, runtime.clock, runtime.logger);
  return sql::make_sql_log(
      std::move(log_options), std::move(database),
      sql::SqlRuntime{runtime.files, runtime.digests, runtime.clock, runtime.threads,
                      runtime.random, runtime.logger, runtime.metrics, &key_manager},
      std::make_unique<values::SpillWriter>(
          spill_options(startup),
          values::SpillParts{runtime.files, runtime.clock, runtime.logger, runtime.metrics}));
}

absl::StatusOr<LogPtr> make_sqlite(const Startup& startup, const Runtime& runtime,
                                   crypt::KeyManager& key_manager) {
  sqlite::SqliteOptions options{startup.config.sql.url, startup.flags().boolean("unsafe-no-fsync")};
  options.identify = os::inode_identity;
  KEELSON_ASSIGN_OR_RETURN(
      std::unique_ptr<sqlite::SqliteDatabase> database,
      sqlite::SqliteDatabase::open(std::move(options), runtime.files, runtime.digests));
  if (!database->warning().empty()) {
    KEELSON_LOG(runtime.logger, kWarn, database->warning(), {"path", startup.config.sql.url});
  }
  database->serve(runtime.files, runtime.clock, runtime.threads, runtime.logger);
  return make_sql(startup, runtime, key_manager, std::move(database));
}

LogPtr make_postgres(const Startup& startup, const Runtime& runtime,
                     crypt::KeyManager& key_manager) {
  postgres::PostgresOptions database{startup.config.sql.url, startup.config.sql.schema,
                                     startup.config.sql.listen};
  return make_sql(startup, runtime, key_manager,
                  std::make_unique<postgres::PostgresDatabase>(std::move(database)));
}

absl::StatusOr<LogPtr> make_mysql(const Startup& startup, const Runtime& runtime,
                                  crypt::KeyManager& key_manager) {
  mysql::MysqlOptions options{.dsn = startup.config.sql.mysql,
                              .schema = startup.config.sql.schema,
                              .create_database = startup.flags().is_set("endpoint"),
                              .require_support = true,
                              .require_durability = !startup.flags().boolean("unsafe-no-fsync"),
                              .max_request_bytes = startup.config.limits.max_request_bytes};
  return make_sql(startup, runtime, key_manager,
                  std::make_unique<mysql::MysqlDatabase>(std::move(options)));
}

}  // namespace

[[gnu::weak]] absl::StatusOr<LogPtr> make_log(const Startup& startup, const Runtime& runtime,
                                              crypt::KeyManager& key_manager, PeerHooks peers) {
  if (!startup.flags().text("encryption-config").empty() && !startup.backend().durable) {
    return absl::InvalidArgumentError(
        "--encryption-config cannot be used with --backend=memory, which stores nothing at rest");
  }
  if (startup.flags().boolean("force-new-cluster") && !startup.backend().raft) {
    return absl::InvalidArgumentError(
        "--force-new-cluster requires --backend=native: other backends have no Raft membership");
  }
  switch (startup.config.backend) {
    case base::Backend::kNative:
      return make_native(startup, runtime, key_manager, std::move(peers));
    case base::Backend::kPostgres:
      return make_postgres(startup, runtime, key_manager);
    case base::Backend::kMysql:
      return make_mysql(startup, runtime, key_manager);
    case base::Backend::kSqlite:
      return make_sqlite(startup, runtime, key_manager);
    case base::Backend::kMemory:
      break;
  }
  return make_memory(startup, runtime);
}

}  // namespace keelson::main
