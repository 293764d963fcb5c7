#include "backends/transfer/migrate/sql_claim.h"

#include <cerrno>
#include <utility>

#include "api/base/status.h"
#include "backends/sql/loader.h"
#include "backends/sql/schema.h"
#include "backends/sqlite/sqlite_database.h"
#include "backends/sqlite/unfinished.h"

namespace keelson::migrate {

namespace {

// PostgreSQL needs a moment to notice that the previous command was killed.
constexpr int kLockAttempts = 30;
constexpr std::string_view kLockPause = "SELECT 1 FROM pg_sleep(0.1)";
// Otherwise a command whose machine lost power would hold the lock for two hours.
constexpr std::string_view kDetectDeadClient =
    "SELECT set_config('tcp_keepalives_idle', '10', true), "
    "set_config('tcp_keepalives_interval', '5', true), "
    "set_config('tcp_keepalives_count', '4', true)";

}  // namespace

SqlClaim::SqlClaim(Endpoint to, std::string schema, const Parts& parts)
    : to_(std::move(to)),
      schema_(std::move(schema)),
      parts_(parts),
      created_(parts),
      found_version_(sql::kBeingFilled) {}

SqlClaim::~SqlClaim() {
  if (found_version_ != sql::kBeingFilled) warn_if_still_marked(parts_, unmark_tables().status());
  if (at_.session != nullptr) at_.session->rollback();
  at_.session.reset();
  created_.remove();  // while the file is still locked
}

absl::Status SqlClaim::acquire() {
  if (to_.kind == Kind::kSqlite) return acquire_file();
  KEELSON_ASSIGN_OR_RETURN(at_, open_sql(to_, schema_, parts_));
  return mark_tables();
}

absl::Status SqlClaim::acquire_file() {
  base::FileSystem& files = parts_.files;
  const bool new_file = !files.exists(to_.place);
  created_.add(base::folder_of(to_.place));
  KEELSON_RETURN_IF_ERROR(base::make_folders(files, base::folder_of(to_.place)).status());
  marker_ = sqlite::unfinished_marker(to_.place, files);
  // A server would take an empty file for a new store.
  if (new_file) KEELSON_RETURN_IF_ERROR(create_marker());
  std::string path;  // without symbolic links, which must stay
  KEELSON_RETURN_IF_ERROR(files.resolve(to_.place, path).status());
  const bool new_lock = !files.exists(path + ".lock");
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<sqlite::SqliteDatabase> database,
                           sqlite::SqliteDatabase::open({to_.place}, files, parts_.digests));
  const sql::SqlError error = database->connect_read_only(at_.session);
  at_.database = std::move(database);
  if (!error.ok()) return base::with_context("cannot connect to " + shown(to_), error.status());
  KEELSON_ASSIGN_OR_RETURN(const int64_t version, read_version());
  if (version != 0) KEELSON_RETURN_IF_ERROR(check_empty());
  at_.session.reset();
  // Only the holder of the lock may remove these, and only if nobody has filled the file meanwhile.
  if (new_lock) created_.add_existing(path + ".lock");
  if (new_file && version == 0) created_.add_existing(path);
  return create_marker();
}

absl::Status SqlClaim::create_marker() {
  std::unique_ptr<base::File> file;
  base::IoError error = parts_.files.open(marker_, base::OpenMode::kCreateNew, 0600, file);
  if (error.ok()) created_.add_existing(marker_);
  if (error.ok() || error.code == EEXIST) error = parts_.files.sync_dir(base::folder_of(marker_));
  return error.status();
}

// Servers must see the marker, so it is committed, and the lock is then taken again. Another
// command may get in between, so each step checks again.
absl::Status SqlClaim::mark_tables() {
  KEELSON_ASSIGN_OR_RETURN(int64_t found, read_version());
  bool new_schema = false;
  if (found == 0 && to_.kind == Kind::kPostgres) {
    const sql::SqlError error =
        at_.session->execute(at_.sql("SELECT 1 WHERE to_regnamespace({schema_name}) IS NULL"), {},
                             [&](const sql::Row&) { new_schema = true; });
    KEELSON_RETURN_IF_ERROR(with_endpoint(error.status()));
  }
  if (found != sql::kBeingFilled) {
    KEELSON_RETURN_IF_ERROR(with_endpoint(
        sql::prepare_schema(*at_.database, *at_.session, parts_.random, sql::kBeingFilled)));
  }
  KEELSON_RETURN_IF_ERROR(check_empty());
  KEELSON_RETURN_IF_ERROR(lock_tables());
  KEELSON_ASSIGN_OR_RETURN(const int64_t version, read_version());
  if (version != sql::kBeingFilled) {
    found = version;
    KEELSON_RETURN_IF_ERROR(with_endpoint(set_version(sql::kBeingFilled).status()));
    KEELSON_RETURN_IF_ERROR(with_endpoint(at_.session->commit().status()));
    KEELSON_RETURN_IF_ERROR(lock_tables());
  }
  found_version_ = found;
  new_schema_ = new_schema;
  if (to_.kind == Kind::kSqlite) return absl::OkStatus();
  // As the last statement, this also keeps a schema named "kine" from looking like a running kine.
  return with_endpoint(at_.session->execute(kDetectDeadClient).status());
}

absl::Status SqlClaim::lock_tables() {
  bool taken = false;
  sql::SqlError error = at_.session->begin();
  for (int attempt = 0; error.ok() && !taken && attempt < kLockAttempts; ++attempt) {
    if (attempt > 0) error = at_.session->execute(kLockPause);
    if (error.ok()) error = at_.session->lock(false, taken);
  }
  KEELSON_RETURN_IF_ERROR(with_endpoint(error.status()));
  return taken ? check_empty() : claimed_error(shown(to_));
}

sql::SqlError SqlClaim::unmark_tables() {
  sql::SqlError error = found_version_ != 0 ? set_version(found_version_)
                                            : sql::drop_tables(*at_.database, *at_.session);
  if (error.ok() && found_version_ == 0 && new_schema_) {
    error = at_.session->execute(at_.sql("DROP SCHEMA {schema}"));
  }
  return error.ok() ? at_.session->commit() : error;
}

absl::Status SqlClaim::begin_write() {
  if (to_.kind == Kind::kSqlite) {
    created_.keep();
    KEELSON_RETURN_IF_ERROR(with_endpoint(at_.database->connect(false, at_.session).status()));
    KEELSON_RETURN_IF_ERROR(mark_tables());
  }
  // Waits for a server that appends; it finds the new head afterwards, and loads.
  const sql::SqlError error = at_.session->execute(at_.sql(sql::statements::kLockHead));
  KEELSON_RETURN_IF_ERROR(with_endpoint(error.status()));
  KEELSON_RETURN_IF_ERROR(check_empty());
  found_version_ = sql::kBeingFilled;
  return absl::OkStatus();
}

sql::SqlError SqlClaim::set_version(int64_t version) {
  const sql::Param to = version;
  return at_.session->execute(at_.sql(sql::statements::kSetVersion), {&to, 1});
}

absl::Status SqlClaim::before_commit() {
  if (marker_.empty() || !parts_.files.exists(marker_)) return absl::OkStatus();
  KEELSON_RETURN_IF_ERROR(parts_.files.remove(marker_).status());
  return parts_.files.sync_dir(base::folder_of(marker_)).status();
}

// 0 if there are no tables.
absl::StatusOr<int64_t> SqlClaim::read_version() {
  bool exists = false;
  int64_t version = 0;
  sql::SqlError error = at_.session->has_table("schema_version", exists);
  if (error.ok() && exists) {
    error = at_.session->execute(at_.sql(sql::statements::kSchemaVersionOf), {},
                                 [&](const sql::Row& row) { version = row.integer(0); });
  }
  KEELSON_RETURN_IF_ERROR(with_endpoint(error.status()));
  return version;
}

absl::Status SqlClaim::check_empty() {
  int64_t seq = -1;
  sql::CheckpointHeader header;
  sql::SqlError error = at_.session->execute(at_.sql("SELECT seq FROM {s}log_head"), {},
                                             [&](const sql::Row& row) { seq = row.integer(0); });
  if (error.ok()) error = sql::read_header(*at_.database, *at_.session, header);
  if (!error.ok()) return with_endpoint(error.status());
  if (seq == 0 && header.applied_index == 0) return absl::OkStatus();
  return absl::AlreadyExistsError(shown(to_) +
                                  " already contains data; the destination must be empty");
}

absl::Status SqlClaim::with_endpoint(const absl::Status& status) const {
  return base::with_context(shown(to_), status);
}

}  // namespace keelson::migrate
