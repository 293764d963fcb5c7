#include "backends/sqlite/sqlite_database.h"

#include <utility>

#include "api/base/status.h"
#include "backends/sqlite/sqlite_session.h"

namespace keelson::sqlite {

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

absl::StatusOr<std::unique_ptr<sql::Session>> SqliteDatabase::connect(
    const sql::ConnectOptions& /*options*/) const {
  // auto_vacuum only takes effect before the first table. Writes wait for a checkpoint of SQLite's
  // own WAL, so that stays small. Unlike OFF, NORMAL cannot corrupt the file.
  const std::string_view pragmas[] = {
      "PRAGMA auto_vacuum = INCREMENTAL",
      "PRAGMA journal_mode = WAL",
      options_.unsafe_no_fsync ? "PRAGMA synchronous = NORMAL" : "PRAGMA synchronous = FULL",
      "PRAGMA wal_autocheckpoint = 1000",
      "PRAGMA journal_size_limit = 16777216",
      "PRAGMA secure_delete = FAST"};
  return SqliteSession::open(file_.path(), {writer_, digests_, identity_}, {.statements = pragmas});
}

absl::StatusOr<std::unique_ptr<sql::Session>> SqliteDatabase::connect_read_only() const {
  constexpr std::string_view kPragmas[] = {"PRAGMA query_only = ON"};
  return SqliteSession::open(file_.path(), {writer_, digests_, identity_},
                             {.statements = kPragmas});
}

}  // namespace keelson::sqlite
