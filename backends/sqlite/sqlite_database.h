// SQLite as the database of the SQL log: one file, one process, every commit synced (WAL mode with
// synchronous=FULL).
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "api/base/digest.h"
#include "api/base/file.h"
#include "backends/sql/driver/database.h"
#include "backends/sqlite/held_file.h"
#include "backends/sqlite/writer_lock.h"

namespace keelson::sqlite {

struct SqliteOptions {
  std::string path;              // of the database; FILE.lock beside it keeps other processes out
  bool unsafe_no_fsync = false;  // a power failure may lose the last commits
  // Tells a file from its copies; see sql::ServerIdentity::id. Empty: nothing does.
  std::function<std::string(const std::string& path)> identify = nullptr;
};

class SqliteDatabase final : public sql::Database {
 public:
  // Fails as HeldFile::open() does.
  static absl::StatusOr<std::unique_ptr<SqliteDatabase>> open(SqliteOptions options,
                                                              base::FileSystem& files,
                                                              base::Digests& digests);

  const sql::Dialect& dialect() const override;
  bool exclusive() const override { return true; }
  absl::StatusOr<std::unique_ptr<sql::Session>> connect(
      const sql::ConnectOptions& options) const override;
  // Unlike connect(), leaves the file's journal mode as it is.
  absl::StatusOr<std::unique_ptr<sql::Session>> connect_read_only() const;
  // A sentence for the operator's log, or "".
  const std::string& warning() const { return file_.warning(); }

 private:
  SqliteDatabase(SqliteOptions options, base::Digests& digests)
      : options_(std::move(options)), digests_(digests) {}

  const SqliteOptions options_;
  base::Digests& digests_;
  HeldFile file_;
  std::string identity_ = "file";
  // Held by the session that writes: SQLite has one writer, and its own waiting is a poll.
  mutable WriterLock writer_;
};

}  // namespace keelson::sqlite
