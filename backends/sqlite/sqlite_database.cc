#include "backends/sqlite/sqlite_database.h"

#include <utility>

#include "api/base/status.h"

namespace keelson::sqlite {

namespace {

// auto_vacuum only takes effect before the first table. Setting it is a write, which a full volume
// would refuse.
absl::Status set_file_modes(sql::Session& session) {
  KEELSON_ASSIGN_OR_RETURN(const int64_t vacuum, session.query_integer("PRAGMA auto_vacuum"));
  if (vacuum != kIncrementalVacuum)
    KEELSON_RETURN_IF_ERROR(session.execute("PRAGMA auto_vacuum = INCREMENTAL"));
  return session.execute("PRAGMA journal_mode = WAL");
}

}  // namespace

absl::StatusOr<std::unique_ptr<SqliteDatabase>> SqliteDatabase::open(SqliteOptions options,
                                                                     base::FileSystem& files,
                                                                     base::Digests& digests) {
  std::unique_ptr<SqliteDatabase> database(new SqliteDatabase(std::move(options), digests));
  KEELSON_RETURN_IF_ERROR(database->file_.open(database->options_.path, files));
  if (database->options_.identify)
    database->identity_ += " " + database->options_.identify(database->file_.path());
  return database;
}

const sql::Dialect& SqliteDatabase::dialect() const {
  return sqlite_dialect();
}

void SqliteDatabase::serve(base::FileSystem& files, const base::Clock& clock,
                           base::Threads& threads, base::Logger& logger) {
  writer_.report_stalls(clock, logger);
  vfs_.emplace(reserve_.emplace(files, file_.path()));
  // The connection is temporary, so that the WAL is removed when the server closes its own. An
  // error either reaches the next write, or is retried.
  wal_.emplace(writer_, clock, threads, [this] {
    if (const auto session = connect({}); session.ok()) (*session)->clean_up().IgnoreError();
  });
}

SqliteSession::Shared SqliteDatabase::shared() const {
  if (!reserve_) return {writer_, digests_, identity_, &tables_};
  return {writer_, digests_, identity_, &tables_, &*wal_, &*reserve_, vfs_->name()};
}

absl::StatusOr<std::unique_ptr<sql::Session>> SqliteDatabase::connect(
    const sql::ConnectOptions& /*options*/) const {
  // Unlike OFF, NORMAL cannot corrupt the file.
  const std::string_view pragmas[] = {
      options_.unsafe_no_fsync ? "PRAGMA synchronous = NORMAL" : "PRAGMA synchronous = FULL",
      "PRAGMA journal_size_limit = 16777216", "PRAGMA secure_delete = FAST"};
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<sql::Session> session,
                           SqliteSession::open(file_.path(), shared(), {.statements = pragmas}));
  KEELSON_RETURN_IF_ERROR(
      base::with_context("cannot open the database " + file_.path(), set_file_modes(*session)));
  return session;
}

absl::StatusOr<std::unique_ptr<sql::Session>> SqliteDatabase::connect_read_only() const {
  constexpr std::string_view kPragmas[] = {"PRAGMA query_only = ON"};
  return SqliteSession::open(file_.path(), shared(), {.statements = kPragmas});
}

}  // namespace keelson::sqlite
