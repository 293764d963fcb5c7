// kine's table in an SQLite file.
#include <utility>
#include <vector>

#include "api/base/status.h"
#include "backends/sqlite/held_file.h"
#include "backends/sqlite/sqlite_session.h"
#include "cli/migrate/kine/kine_table.h"

namespace keelson::migrate {
namespace {

// SQLITE_BUSY has no status code of its own.
bool is_busy(const absl::Status& error) {
  return base::error_text(error).ends_with("database is locked");
}

// A running kine locks the file now and then, which is worth a retry.
absl::Status read_status(const absl::Status& error) {
  return is_busy(error) ? absl::UnavailableError(error.message()) : error;
}

class SqliteKineTable final : public KineTable {
 public:
  SqliteKineTable(std::string path, KineUse use, const Parts& parts)
      : path_(std::move(path)), use_(use), parts_(parts) {}

  absl::Status connect() {
    // In WAL mode only the exclusive lock shows whether another process has the file open.
    constexpr std::string_view kExclusive[] = {"PRAGMA locking_mode = EXCLUSIVE",
                                               "PRAGMA synchronous = FULL", "BEGIN EXCLUSIVE",
                                               "COMMIT"};
    constexpr std::string_view kReadOnly[] = {"PRAGMA query_only = ON"};
    std::span<const std::string_view> setup = kExclusive;
    if (use_ == KineUse::kShared) setup = kReadOnly;
    KEELSON_ASSIGN_OR_RETURN(session_,
                             sqlite::SqliteSession::open(path_, {writer_, parts_.digests},
                                                         {setup, 500, use_ == KineUse::kCreate}));
    return absl::OkStatus();
  }

  absl::StatusOr<bool> exists() override {
    const absl::StatusOr<bool> found = session_->has_table("kine");
    return found.ok() ? found : read_status(found.status());
  }
  // The exclusive lock that connect() took keeps kine out. But outside WAL mode, a running kine
  // holds no lock between its statements, and goes on once that one is released.
  absl::Status check_unused() override {
    const std::string opener = parts_.find_opener != nullptr ? parts_.find_opener(path_) : "";
    if (opener.empty()) return absl::OkStatus();
    return absl::FailedPreconditionError("the file is in use by " + opener + "; stop kine first");
  }

  absl::Status begin_snapshot() override {
    return read_status(session_->begin(sql::Isolation::kSnapshot));
  }

  absl::Status begin_write() override {
    KEELSON_RETURN_IF_ERROR(session_->begin(sql::Isolation::kReadCommitted));
    return execute(
        "CREATE TABLE IF NOT EXISTS kine (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT, "
        "created INTEGER, deleted INTEGER, create_revision INTEGER, prev_revision INTEGER, "
        "lease INTEGER, value BLOB, old_value BLOB)");
  }

  absl::Status insert(std::span<const KineRow> rows) override {
    return insert_kine_rows(*session_, rows);
  }

  absl::Status commit() override {
    KEELSON_RETURN_IF_ERROR(commit_transaction());
    return execute("PRAGMA journal_mode = WAL");  // kine's default
  }
  void rollback() override { session_->rollback(); }

  absl::StatusOr<bool> is_unfinished() override {
    KEELSON_ASSIGN_OR_RETURN(
        const int64_t triggers,
        query_integer("SELECT count(*) FROM sqlite_master WHERE name = 'keelson_unfinished'"));
    return triggers != 0;
  }

  absl::Status set_unfinished(bool unfinished) override {
    if (!unfinished) return execute("DROP TRIGGER IF EXISTS keelson_unfinished");
    return execute(
        "CREATE TRIGGER IF NOT EXISTS keelson_unfinished BEFORE INSERT ON kine BEGIN "
        "SELECT RAISE(ABORT, '" +
        std::string(kKineUnfinished) + "'); END");
  }

 private:
  absl::Status commit_transaction() override { return session_->commit(); }

  absl::Status query(const std::string& statement, std::span<const int64_t> params,
                     sql::RowFn visit) override {
    const std::vector<sql::Param> values(params.begin(), params.end());
    return read_status(session_->run(statement, values, visit).status());
  }

  const std::string path_;
  const KineUse use_;
  const Parts parts_;
  sqlite::WriterLock writer_;
  std::unique_ptr<sql::Session> session_;
};

// SQLite itself would create the file readable by all users.
absl::Status create_private_file(const std::string& path, const Parts& parts) {
  std::unique_ptr<base::File> file;
  KEELSON_RETURN_IF_ERROR(sqlite::open_or_make(path, parts.files, file));
  return sqlite::refuse_names(path, *file);
}

// kine's latest writes are in the WAL next to the path that kine opened. A file that is in use but
// has no WAL here was opened under another path.
absl::Status check_wal_visible(const std::string& path, const Parts& parts) {
  KEELSON_ASSIGN_OR_RETURN(const std::string resolved, parts.files.resolve(path));
  if (parts.files.exists(resolved + "-wal") ||
      !is_busy(SqliteKineTable(path, KineUse::kRead, parts).connect())) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      path + " is in use under another path, and its WAL " + resolved +
      "-wal is missing: use the same path as kine; in a container, mount the whole directory");
}

}  // namespace

absl::StatusOr<std::unique_ptr<KineTable>> open_kine_sqlite(const std::string& path, KineUse use,
                                                            const Parts& parts) {
  if (use == KineUse::kCreate) {
    KEELSON_RETURN_IF_ERROR(create_private_file(path, parts));
  } else if (!parts.files.exists(path)) {
    return absl::NotFoundError(path + " does not exist");
  }
  if (use == KineUse::kShared) KEELSON_RETURN_IF_ERROR(check_wal_visible(path, parts));
  auto table = std::make_unique<SqliteKineTable>(path, use, parts);
  const absl::Status error = table->connect();
  if (is_busy(error)) {
    return absl::FailedPreconditionError(
        path + " is in use by another process; stop kine or Keelson first");
  }
  if (!error.ok()) return error;
  return table;
}

}  // namespace keelson::migrate
