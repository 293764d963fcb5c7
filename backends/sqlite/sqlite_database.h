// SQLite as the database of the SQL log: one file, one process, every commit synced (WAL mode with
// synchronous=FULL).
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "api/base/digest.h"
#include "api/base/file.h"
#include "backends/sql/driver/database.h"
#include "backends/sqlite/held_file.h"
#include "backends/sqlite/reserve_vfs.h"
#include "backends/sqlite/sqlite_session.h"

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

  // Adds what only a server needs: a Reserve, a WalCheckpointer, and a log of what stalls writes.
  // All arguments outlive it. REQUIRES: no session is open.
  void serve(base::FileSystem& files, const base::Clock& clock, base::Threads& threads,
             base::Logger& logger);

  const sql::Dialect& dialect() const override;
  bool exclusive() const override { return true; }
  absl::StatusOr<std::unique_ptr<sql::Session>> connect(
      const sql::ConnectOptions& options) const override;
  void expect_growth(int64_t bytes) override {
    if (reserve_) reserve_->expect_growth(bytes);
  }
  bool out_of_space() const override { return reserve_ && reserve_->exhausted(); }
  // Unlike connect(), leaves the file's journal mode as it is.
  absl::StatusOr<std::unique_ptr<sql::Session>> connect_read_only() const;
  // A sentence for the operator's log, or "".
  const std::string& warning() const { return file_.warning(); }

 private:
  SqliteDatabase(SqliteOptions options, base::Digests& digests)
      : options_(std::move(options)), digests_(digests) {}
  SqliteSession::Shared shared() const;

  const SqliteOptions options_;
  base::Digests& digests_;
  HeldFile file_;
  std::string identity_ = "file";
  // Held by the session that writes: SQLite has one writer, and its own waiting is a poll.
  mutable WriterLock writer_;
  mutable WriterLock tables_;
  mutable std::optional<Reserve> reserve_;
  std::optional<ReserveVfs> vfs_;
  mutable std::optional<WalCheckpointer> wal_;  // last, since its thread uses the others
};

}  // namespace keelson::sqlite
