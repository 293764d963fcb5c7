// One connection to an SQLite file. A transaction takes the file's one write lock only with its
// first write, so appends do not wait while a checkpoint reads. Until then, each statement sees the
// newest commit, as in READ COMMITTED.
#pragma once

#include <sqlite3.h>

#include <array>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "api/base/digest.h"
#include "backends/sql/driver/session.h"
#include "backends/sqlite/reserve.h"
#include "backends/sqlite/wal_checkpointer.h"
#include "backends/sqlite/writer_lock.h"

namespace keelson::sqlite {

const sql::Dialect& sqlite_dialect();

inline constexpr int64_t kIncrementalVacuum = 2;  // as PRAGMA auto_vacuum reports it

class SqliteSession final : public sql::Session {
 public:
  // What all sessions of a file share.
  struct Shared {
    WriterLock& writer;
    base::Digests& digests;
    std::string_view identity = "";
    WriterLock* tables = nullptr;  // for lock(); null if there is only one session
    // Only a server has these.
    WalCheckpointer* wal = nullptr;
    Reserve* reserve = nullptr;
    const char* vfs = nullptr;
  };
  // How a connection begins.
  struct Setup {
    std::span<const std::string_view> statements;  // PRAGMAs, in this order
    int busy_milliseconds = 10'000;                // how long another's lock is waited for
    bool create = true;
  };
  static absl::StatusOr<std::unique_ptr<sql::Session>> open(const std::string& path, Shared shared,
                                                            const Setup& setup);
  ~SqliteSession() override;

  absl::StatusOr<int64_t> run(std::string_view sql, sql::Params params, sql::RowFn row) override;
  absl::Status begin(sql::Isolation isolation) override;
  absl::Status commit() override;
  void rollback() override;
  bool in_transaction() const override { return open_; }
  absl::StatusOr<sql::Position> append(const sql::Append& batch) override;
  absl::Status insert_rows(std::string_view table, std::span<const std::string_view> columns,
                           sql::NextRowFn next) override;
  absl::StatusOr<bool> lock(bool wait) override;
  absl::StatusOr<bool> has_table(std::string_view table) override;
  absl::StatusOr<sql::DatabaseSize> size() override;
  absl::StatusOr<sql::ServerIdentity> identify() override;
  absl::Status clean_up() override;
  absl::StatusOr<bool> release_space(bool all) override;
  absl::StatusOr<bool> scrub(std::string& warning) override;
  absl::StatusOr<bool> truncate_wal() override;
  absl::Status erase_securely() override { return execute("PRAGMA secure_delete = ON"); }

 private:
  struct Finalize {
    void operator()(sqlite3_stmt* statement) const { sqlite3_finalize(statement); }
  };
  // `places[n]` is where the parameter $(n + 1) stands, 0 if nowhere.
  struct Statement {
    std::unique_ptr<sqlite3_stmt, Finalize> handle;
    std::array<int, 9> places{};
  };

  SqliteSession(sqlite3* handle, Shared shared)
      : Session(sqlite_dialect()), handle_(handle), shared_(shared) {}
  absl::Status make(std::string_view sql, unsigned flags, Statement& out);
  absl::Status prepare(std::string_view sql, const Statement*& out);
  absl::StatusOr<int64_t> step(const Statement& statement, sql::Params params, sql::RowFn row);
  absl::Status append_open(const sql::Append& batch, sql::Position& out);
  absl::Status rewrite(int64_t pages);
  absl::Status failed(int code);
  // Takes the writer lock, and begins SQLite's transaction if the caller's is open.
  absl::Status begin_write(std::string_view purpose);
  void end_write();
  // Returns whether a reader or another copy has prevented a part of it.
  absl::StatusOr<bool> copy_wal(int mode);
  absl::Status limit_growth();
  void refill_reserve();
  bool volume_is_full() const;

  sqlite3* const handle_;
  const Shared shared_;
  int busy_milliseconds_ = 0;
  // Prepared once each. Emptied when they are too many, so none is kept over another's preparation.
  std::map<std::string, Statement, std::less<>> statements_;
  std::unique_lock<WriterLock> writing_, tables_;
  bool open_ = false;
  bool growth_limited_ = false;  // for the open transaction
  int last_error_ = SQLITE_OK;   // since the last write began
};

}  // namespace keelson::sqlite
