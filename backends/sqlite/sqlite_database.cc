#include "backends/sqlite/sqlite_database.h"

#include <utility>

#include "api/base/status.h"
#include "backends/sql/text.h"
#include "backends/sqlite/sqlite_session.h"

namespace keelson::sqlite {

using sql::SqlError;

absl::StatusOr<std::unique_ptr<SqliteDatabase>> SqliteDatabase::open(SqliteOptions options,
                                                                     base::FileSystem& files,
                                                                     base::Digests& digests) {
  std::unique_ptr<SqliteDatabase> database(new SqliteDatabase(std::move(options), digests));
  KEELSON_RETURN_IF_ERROR(database->file_.open(database->options_.path, files));
  return database;
}

SqlError SqliteDatabase::connect(bool, std::unique_ptr<sql::Session>& out) const {
  SqlError error = SqliteSession::open(file_.path(), {writer_, digests_, *this}, out);
  // Unlike OFF, NORMAL cannot corrupt the file.
  if (error.ok() && options_.unsafe_no_fsync) error = out->execute("PRAGMA synchronous = NORMAL");
  return error;
}

SqlError SqliteDatabase::connect_read_only(std::unique_ptr<sql::Session>& out) const {
  constexpr std::string_view kPragmas[] = {"PRAGMA query_only = ON"};
  return SqliteSession::open(file_.path(), {writer_, digests_, *this}, {.statements = kPragmas},
                             out);
}

std::string SqliteDatabase::expand(std::string_view text) const {
  return sql::replaced(text,
                       {{"{s}", ""},
                        {"{writable}", "true"},
                        {"{bigint}", "INTEGER"},
                        {"{bytes}", "BLOB"},
                        {"{text}", "TEXT"},
                        {"{now}", "CAST((julianday('now') - 2440587.5) * 86400000 AS INTEGER)"}});
}

}  // namespace keelson::sqlite
