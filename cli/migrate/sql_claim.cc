#include "cli/migrate/sql_claim.h"

#include <cerrno>
#include <utility>

#include "api/base/status.h"
#include "api/base/waiter.h"
#include "backends/sql/tables/log_table.h"
#include "backends/sql/tables/schema.h"
#include "backends/sql/tables/transaction_chain.h"
#include "backends/sqlite/sqlite_database.h"
#include "backends/sqlite/unfinished.h"

namespace keelson::migrate {

namespace {

// PostgreSQL needs a moment to notice that the previous command was killed.
constexpr int kLockAttempts = 30;
constexpr base::Duration kLockPause = std::chrono::milliseconds(100);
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
  if (found_version_ != sql::kBeingFilled) warn_if_still_marked(parts_, unmark_tables());
  if (at_.session != nullptr) at_.session->rollback();
  at_.session.reset();
  created_.remove();  // while the file is still locked
}

absl::Status SqlClaim::acquire() {
  if (to_.kind == Kind::kSqlite) return acquire_file();
  KEELSON_ASSIGN_OR_RETURN(at_, open_sql(to_, schema_, parts_, /*destination=*/true));
  return mark_tables();
}

absl::Status SqlClaim::acquire_file() {
  base::FileSystem& files = parts_.files;
  const bool new_file = !files.exists(to_.place);
  created_.add(base::folder_of(to_.place));
  KEELSON_RETURN_IF_ERROR(base::make_folders(files, base::folder_of(to_.place)));
  marker_ = sqlite::unfinished_marker(to_.place, files);
  // A server would take an empty file for a new store.
  if (new_file) KEELSON_RETURN_IF_ERROR(create_marker());
  // Without symbolic links, which must stay.
  KEELSON_ASSIGN_OR_RETURN(const std::string path, files.resolve(to_.place));
  const bool new_lock = !files.exists(path + ".lock");
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<sqlite::SqliteDatabase> database,
                           sqlite::SqliteDatabase::open({to_.place}, files, parts_.digests));
  auto session = database->connect_read_only();
  at_.database = std::move(database);
  KEELSON_RETURN_IF_ERROR(base::with_context("cannot connect to " + shown(to_), session.status()));
  at_.session = *std::move(session);
  KEELSON_ASSIGN_OR_RETURN(const int64_t version, read_version());
  if (version != 0) KEELSON_RETURN_IF_ERROR(check_empty());
  at_.session.reset();
  // Only the holder of the lock may remove these, and only if nobody has filled the file meanwhile.
  if (new_lock) created_.add_existing(path + ".lock");
  if (new_file && version == 0) created_.add_existing(path);
  return create_marker();
}

absl::Status SqlClaim::create_marker() {
  absl::Status error = parts_.files.open(marker_, base::OpenMode::kCreateNew, 0600).status();
  if (error.ok()) created_.add_existing(marker_);
  if (error.ok() || base::errno_of(error) == EEXIST)
    error = parts_.files.sync_dir(base::folder_of(marker_));
  return error;
}

// Servers must see the marker, so it is committed, and the lock is then taken again. Another
// command may get in between, so each step checks again.
absl::Status SqlClaim::mark_tables() {
  sql::Session& session = *at_.session;
  KEELSON_ASSIGN_OR_RETURN(int64_t found, read_version());
  bool new_schema = false;
  if (found == 0 && to_.kind == Kind::kPostgres) {
    KEELSON_RETURN_IF_ERROR(with_endpoint(
        session.execute("SELECT 1 WHERE to_regnamespace($1) IS NULL", {sql::Text{quoted_schema()}},
                        [&](const sql::Row&) { new_schema = true; })));
  }
  if (found != sql::kBeingFilled) {
    KEELSON_RETURN_IF_ERROR(
        with_endpoint(sql::prepare_schema(session, parts_.random, sql::kBeingFilled)));
  }
  KEELSON_RETURN_IF_ERROR(check_empty());
  KEELSON_RETURN_IF_ERROR(lock_tables());
  KEELSON_ASSIGN_OR_RETURN(const int64_t version, read_version());
  if (version != sql::kBeingFilled) {
    found = version;
    KEELSON_RETURN_IF_ERROR(with_endpoint(sql::set_schema_version(session, sql::kBeingFilled)));
    KEELSON_RETURN_IF_ERROR(with_endpoint(session.commit()));
    KEELSON_RETURN_IF_ERROR(lock_tables());
  }
  found_version_ = found;
  new_schema_ = new_schema;
  return detect_dead_client();
}

// As the last statement, this also keeps a schema named "kine" from looking like a running kine.
absl::Status SqlClaim::detect_dead_client() {
  if (to_.kind != Kind::kPostgres) return absl::OkStatus();
  return with_endpoint(at_.session->execute(kDetectDeadClient));
}

absl::Status SqlClaim::lock_tables() {
  const absl::StatusOr<bool> taken = try_lock();
  KEELSON_RETURN_IF_ERROR(with_endpoint(taken.status()));
  return *taken ? check_empty() : claimed_error(shown(to_));
}

// A running command releases the lock between its transactions, but then changes its token.
absl::StatusOr<bool> SqlClaim::try_lock() {
  constexpr int kUnchangedAttempts = 10;
  sql::Session& session = *at_.session;
  std::string last_token;
  for (int attempt = 0, unchanged = 0; attempt < kLockAttempts; ++attempt) {
    KEELSON_RETURN_IF_ERROR(session.begin(sql::Isolation::kReadCommitted));
    KEELSON_ASSIGN_OR_RETURN(const bool taken, session.lock(false));
    KEELSON_ASSIGN_OR_RETURN(const std::string token, sql::TransactionChain::read_token(session));
    unchanged = taken && token == std::exchange(last_token, token) ? unchanged + 1 : 0;
    if (taken && (token.empty() || at_.database->exclusive() || unchanged >= kUnchangedAttempts))
      return true;
    session.rollback();
    base::Waiter().sleep(kLockPause);
  }
  return false;
}

std::string SqlClaim::quoted_schema() const {
  const std::string& prefix = at_.database->dialect().prefix;
  return prefix.substr(0, prefix.size() - 1);
}

absl::Status SqlClaim::unmark_tables() {
  sql::Session& session = *at_.session;
  KEELSON_RETURN_IF_ERROR(found_version_ != 0 ? sql::set_schema_version(session, found_version_)
                                              : sql::drop_tables(session));
  if (found_version_ == 0 && new_schema_) {
    KEELSON_RETURN_IF_ERROR(
        session.run("DROP SCHEMA " + quoted_schema(), {}, sql::ignore_row).status());
  }
  return session.commit();
}

absl::Status SqlClaim::begin_write() {
  if (to_.kind == Kind::kSqlite) {
    created_.keep();
    auto session = at_.database->connect({});
    KEELSON_RETURN_IF_ERROR(with_endpoint(session.status()));
    at_.session = *std::move(session);
    KEELSON_RETURN_IF_ERROR(mark_tables());
  }
  KEELSON_RETURN_IF_ERROR(exclude_servers());
  found_version_ = sql::kBeingFilled;
  return absl::OkStatus();
}

absl::Status SqlClaim::exclude_servers() {
  // Waits for a server that appends; it finds the new head afterwards, and loads.
  KEELSON_RETURN_IF_ERROR(with_endpoint(sql::lock_head(*at_.session)));
  KEELSON_RETURN_IF_ERROR(check_empty());
  return detect_dead_client();
}

absl::Status SqlClaim::before_commit() {
  if (marker_.empty() || !parts_.files.exists(marker_)) return absl::OkStatus();
  KEELSON_RETURN_IF_ERROR(parts_.files.remove(marker_));
  return parts_.files.sync_dir(base::folder_of(marker_));
}

// 0 if there are no tables.
absl::StatusOr<int64_t> SqlClaim::read_version() {
  const absl::StatusOr<int64_t> version = sql::read_schema_version(*at_.session);
  return version.ok() ? version : with_endpoint(version.status());
}

absl::Status SqlClaim::check_empty() {
  const absl::StatusOr<int64_t> used = at_.session->query_integer(
      "SELECT h.seq + c.applied_index FROM {s}log_head h, {s}checkpoint c");
  if (!used.ok() || *used == 0) return with_endpoint(used.status());
  return absl::AlreadyExistsError(shown(to_) +
                                  " already contains data; the destination must be empty");
}

absl::Status SqlClaim::with_endpoint(const absl::Status& status) const {
  return base::with_context(shown(to_), status);
}

}  // namespace keelson::migrate
