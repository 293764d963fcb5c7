// SQLite as the database of the SQL log: one file, one process, every commit synced (WAL mode with
// synchronous=FULL).
#pragma once

#include <memory>
#include <mutex>
#include <string>

#include "absl/status/statusor.h"
#include "api/base/digest.h"
#include "api/base/file.h"
#include "backends/sql/session.h"
#include "backends/sqlite/held_file.h"

namespace keelson::sqlite {

struct SqliteOptions {
  std::string path;              // of the database; FILE.lock beside it keeps other processes out
  bool unsafe_no_fsync = false;  // a power failure may lose the last commits
};

class SqliteDatabase final : public sql::Database {
 public:
  // Fails as HeldFile::open() does.
  static absl::StatusOr<std::unique_ptr<SqliteDatabase>> open(SqliteOptions options,
                                                              base::FileSystem& files,
                                                              base::Digests& digests);

  sql::SqlError connect(bool listen, std::unique_ptr<sql::Session>& out) const override;
  // Unlike connect(), leaves the file's journal mode as it is.
  sql::SqlError connect_read_only(std::unique_ptr<sql::Session>& out) const;
  bool exclusive() const override { return true; }
  bool notifies() const override { return false; }
  std::string expand(std::string_view text) const override;
  // A sentence for the operator's log, or "".
  const std::string& warning() const { return file_.warning(); }

 private:
  SqliteDatabase(SqliteOptions options, base::Digests& digests)
      : options_(std::move(options)), digests_(digests) {}

  const SqliteOptions options_;
  base::Digests& digests_;
  HeldFile file_;
  // Held by the session that writes: SQLite has one writer, and its own waiting is a poll.
  mutable std::mutex writer_;
};

}  // namespace keelson::sqlite
