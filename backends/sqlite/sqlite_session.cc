#include "backends/sqlite/sqlite_session.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/sql/crypt/keyring_fence.h"
#include "backends/sql/tables/batch.h"

namespace keelson::sqlite {

using sql::Param;

namespace {

constexpr int64_t kMaxOnlineVacuumPages = 32 * 1024;
constexpr int64_t kPageBytes = 4096;
constexpr int64_t kShortWalPages = 64;

class ColumnsOf final : public sql::Row {
 public:
  explicit ColumnsOf(sqlite3_stmt* statement) : statement_(statement) {}
  int64_t integer(int column) const override { return sqlite3_column_int64(statement_, column); }
  std::string_view bytes(int column) const override {
    const void* at = sqlite3_column_blob(statement_, column);
    return {static_cast<const char*>(at), static_cast<size_t>(size(column))};
  }
  std::string_view text(int column) const override {
    const auto* at = reinterpret_cast<const char*>(sqlite3_column_text(statement_, column));
    return {at, static_cast<size_t>(size(column))};
  }
  bool null(int column) const override {
    return sqlite3_column_type(statement_, column) == SQLITE_NULL;
  }

 private:
  int size(int column) const { return sqlite3_column_bytes(statement_, column); }
  sqlite3_stmt* statement_;
};

int bind(sqlite3_stmt* statement, int at, const Param& param) {
  if (const auto* number = std::get_if<int64_t>(&param)) {
    return sqlite3_bind_int64(statement, at, *number);
  }
  if (const auto* bytes = std::get_if<sql::Bytes>(&param)) {
    // A null pointer would bind NULL.
    const char* data = bytes->view.empty() ? "" : bytes->view.data();
    return sqlite3_bind_blob64(statement, at, data, bytes->view.size(), SQLITE_STATIC);
  }
  if (const auto* text = std::get_if<sql::Text>(&param)) {
    const char* data = text->view.empty() ? "" : text->view.data();
    return sqlite3_bind_text64(statement, at, data, text->view.size(), SQLITE_STATIC, SQLITE_UTF8);
  }
  return sqlite3_bind_null(statement, at);
}

}  // namespace

const sql::Dialect& sqlite_dialect() {
  static const sql::Dialect dialect = [] {
    sql::Dialect out;
    out.bigint = "INTEGER";
    out.bytes = out.row_key = "BLOB";
    out.now = "CAST((julianday('now') - 2440587.5) * 86400000 AS INTEGER)";
    out.writable = "true";
    out.process = "1";
    return out;
  }();
  return dialect;
}

absl::StatusOr<std::unique_ptr<sql::Session>> SqliteSession::open(const std::string& path,
                                                                  Shared shared,
                                                                  const Setup& setup) {
  sqlite3* handle = nullptr;
  const int flags =
      SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX | (setup.create ? SQLITE_OPEN_CREATE : 0);
  const int code = sqlite3_open_v2(path.c_str(), &handle, flags, shared.vfs);
  std::unique_ptr<SqliteSession> session(new SqliteSession(handle, shared));
  const std::string context = "cannot open the database " + path;
  if (code != SQLITE_OK)
    return sql::error(sql::kConnectionLost, context + ": " + sqlite3_errstr(code));
  session->busy_milliseconds_ = setup.busy_milliseconds;
  sqlite3_busy_timeout(handle, setup.busy_milliseconds);
  if (shared.wal != nullptr) {
    const auto on_commit = [](void* wal, sqlite3*, const char*, int pages) {
      static_cast<WalCheckpointer*>(wal)->set_pages(pages);
      return SQLITE_OK;
    };
    sqlite3_wal_hook(handle, on_commit, shared.wal);  // replaces SQLite's own checkpoints
  }
  for (std::string_view pragma : setup.statements)
    KEELSON_RETURN_IF_ERROR(base::with_context(context, session->execute(pragma)));
  return session;
}

SqliteSession::~SqliteSession() {
  if (open_) rollback();
  statements_.clear();
  sqlite3_close(handle_);
}

absl::Status SqliteSession::failed(int code) {
  const std::string text = sqlite3_errmsg(handle_);
  last_error_ = code & 0xff;
  switch (last_error_) {
    case SQLITE_CONSTRAINT:
      return {sql::kConflict, text};
    case SQLITE_FULL:
      return {sql::kNoWrites, text};
    case SQLITE_BUSY:  // another program holds the file's write lock
    case SQLITE_ERROR:
    case SQLITE_READONLY:
    case SQLITE_TOOBIG:
      return {sql::kRejected, text};
    default:
      return {sql::kConnectionLost, text};
  }
}

absl::Status SqliteSession::make(std::string_view sql, unsigned flags, Statement& out) {
  sqlite3_stmt* made = nullptr;
  const int code =
      sqlite3_prepare_v3(handle_, sql.data(), static_cast<int>(sql.size()), flags, &made, nullptr);
  if (code != SQLITE_OK) return failed(code);
  out.handle.reset(made);
  for (size_t i = 0; i < out.places.size(); ++i) {
    out.places[i] = sqlite3_bind_parameter_index(made, ("$" + std::to_string(i + 1)).c_str());
  }
  return {};
}

absl::Status SqliteSession::prepare(std::string_view sql, const Statement*& out) {
  auto at = statements_.find(sql);
  if (at == statements_.end()) {
    // Those in use are few; the others have their values in the text and come once only.
    constexpr size_t kMostKept = 64;
    if (statements_.size() >= kMostKept) statements_.clear();
    Statement made;
    if (absl::Status error = make(sql, SQLITE_PREPARE_PERSISTENT, made); !error.ok()) return error;
    at = statements_.emplace(sql, std::move(made)).first;
  }
  out = &at->second;
  return {};
}

absl::StatusOr<int64_t> SqliteSession::step(const Statement& statement, sql::Params params,
                                            sql::RowFn row) {
  sqlite3_stmt* handle = statement.handle.get();
  KEELSON_CHECK(params.size() <= statement.places.size(), "so many parameters are not foreseen");
  for (size_t i = 0; i < params.size(); ++i) {
    if (statement.places[i] == 0) continue;
    const int code = bind(handle, statement.places[i], params[i]);
    if (code != SQLITE_OK) return failed(code);
  }
  absl::Status error;
  const ColumnsOf columns(handle);
  int code = sqlite3_step(handle);
  for (; code == SQLITE_ROW; code = sqlite3_step(handle)) row(columns);
  if (code != SQLITE_DONE) error = failed(code);
  sqlite3_reset(handle);
  sqlite3_clear_bindings(handle);
  if (!error.ok()) return error;
  return int64_t{sqlite3_changes(handle_)};
}

absl::StatusOr<int64_t> SqliteSession::run(std::string_view sql, sql::Params params,
                                           sql::RowFn row) {
  // Long statements have their values in the text, and come once only.
  constexpr size_t kLongestKept = 2000;
  Statement once;
  const Statement* statement = &once;
  KEELSON_RETURN_IF_ERROR(sql.size() > kLongestKept ? make(sql, 0, once) : prepare(sql, statement));
  // Another session may be writing; a statement that reads does not mind, and is not held up.
  if (writing_.owns_lock() || sqlite3_stmt_readonly(statement->handle.get()) != 0)
    return step(*statement, params, row);
  KEELSON_RETURN_IF_ERROR(begin_write(sql));
  absl::StatusOr<int64_t> changed = step(*statement, params, row);
  if (!open_) end_write();
  return changed;
}

absl::Status SqliteSession::begin_write(std::string_view purpose) {
  if (writing_.owns_lock()) return {};
  shared_.writer.lock(purpose);
  writing_ = std::unique_lock(shared_.writer, std::adopt_lock);
  last_error_ = SQLITE_OK;
  absl::Status error = shared_.wal == nullptr ? absl::OkStatus() : shared_.wal->failure();
  // Not by execute(), which may drop the statement that the caller has prepared.
  if (error.ok() && open_) {
    const int code = sqlite3_exec(handle_, "BEGIN IMMEDIATE", nullptr, nullptr, nullptr);
    if (code != SQLITE_OK) error = failed(code);
  }
  if (!error.ok()) writing_.unlock();
  return error;
}

void SqliteSession::end_write() {
  if (!writing_.owns_lock()) return;
  // On a full volume the WAL must stay short, and a write that did not fit has lengthened it.
  if (shared_.wal != nullptr && (last_error_ == SQLITE_FULL ||
                                 (volume_is_full() && shared_.wal->pages() >= kShortWalPages))) {
    shared_.wal->note_outcome(copy_wal(SQLITE_CHECKPOINT_TRUNCATE).status());
  }
  refill_reserve();
  writing_.unlock();
}

void SqliteSession::refill_reserve() {
  if (shared_.reserve == nullptr) return;
  shared_.reserve->refill(shared_.wal->pages() * kPageBytes, [this] {
    const sql::DatabaseSize bytes = size().value_or(sql::DatabaseSize());
    return bytes.total - bytes.in_use;
  });
}

bool SqliteSession::volume_is_full() const {
  return shared_.reserve != nullptr && shared_.reserve->room().refused;
}

absl::Status SqliteSession::begin(sql::Isolation isolation) {
  KEELSON_CHECK(!open_, "one transaction at a time");
  if (isolation == sql::Isolation::kSnapshot) KEELSON_RETURN_IF_ERROR(execute("BEGIN"));
  open_ = true;
  return {};
}

absl::Status SqliteSession::commit() {
  const bool begun = writing_.owns_lock() || sqlite3_get_autocommit(handle_) == 0;
  absl::Status error = begun ? execute("COMMIT") : absl::OkStatus();
  rollback();
  return error;
}

void SqliteSession::rollback() {
  if (!open_) return;
  // An error may have rolled back already.
  if (sqlite3_get_autocommit(handle_) == 0) (void)execute("ROLLBACK");
  open_ = false;
  if (std::exchange(growth_limited_, false)) (void)execute("PRAGMA max_page_count = 4294967294");
  end_write();
  tables_ = {};
}

absl::StatusOr<sql::Position> SqliteSession::append(const sql::Append& batch) {
  sql::Position out;
  const auto append = [&] { return append_open(batch, out); };
  KEELSON_RETURN_IF_ERROR(open_ ? append() : transaction(append));
  return out;
}

absl::Status SqliteSession::append_open(const sql::Append& batch, sql::Position& out) {
  KEELSON_RETURN_IF_ERROR(begin_write("appending to the log"));
  if (shared_.reserve != nullptr &&
      !has_room_for(shared_.reserve->room(), std::ssize(batch.commands))) {
    return sql::error(
        sql::kOnlyReserveLeft,
        "the disk is almost full, so large writes do not fit; delete and compact, or grow it");
  }
  sql::Position head;
  absl::Status error =
      execute("SELECT seq, next_index, hash FROM log_head", {}, [&](const sql::Row& row) {
        head.seq = row.integer(0);
        head.next_index = static_cast<uint64_t>(row.integer(1));
        head.hash = row.bytes(2);
      });
  if (error.ok() && batch.fence) error = sql::check_fence(*this, *batch.fence);
  if (!error.ok()) return error;
  out.seq = head.seq + 1;
  out.next_index = head.next_index + static_cast<uint64_t>(batch.entries);
  out.hash = sql::chain_hash(shared_.digests, head.hash, batch.id, head.next_index, batch.commands);
  const std::array<Param, 3> next = {out.seq, static_cast<int64_t>(out.next_index),
                                     sql::Bytes{out.hash}};
  error = execute("UPDATE log_head SET seq = $1, next_index = $2, hash = $3", next);
  if (!error.ok()) return error;
  const std::array<Param, 7> row = {out.seq,
                                    batch.id.instance,
                                    batch.id.counter,
                                    static_cast<int64_t>(head.next_index),
                                    batch.entries,
                                    sql::Bytes{out.hash},
                                    sql::Bytes{batch.commands}};
  return execute(
      "INSERT INTO log (seq, instance, counter, first_index, entries, hash, commands) "
      "VALUES ($1, $2, $3, $4, $5, $6, $7)",
      row);
}

absl::Status SqliteSession::insert_rows(std::string_view table,
                                        std::span<const std::string_view> columns,
                                        sql::NextRowFn next) {
  KEELSON_CHECK(open_, "bulk rows belong to a transaction");
  std::string names, places;
  for (size_t i = 0; i < columns.size(); ++i) {
    names.append(i == 0 ? "" : ", ").append(columns[i]);
    places.append(i == 0 ? "$" : ", $").append(std::to_string(i + 1));
  }
  const std::string insert = "INSERT INTO " + std::string(table);
  KEELSON_RETURN_IF_ERROR(begin_write(insert));
  const Statement* statement = nullptr;
  absl::Status error = prepare(insert + " (" + names + ") VALUES (" + places + ")", statement);
  std::vector<Param> row(columns.size());
  while (error.ok() && next(row)) error = step(*statement, row, sql::ignore_row).status();
  return error;
}

absl::StatusOr<bool> SqliteSession::lock(bool /*wait*/) {
  KEELSON_CHECK(open_, "the lock belongs to a transaction");
  if (shared_.tables == nullptr || tables_.owns_lock()) return true;
  KEELSON_CHECK(!writing_.owns_lock(), "the lock is taken before the first write");
  tables_ = std::unique_lock(*shared_.tables);
  if (volume_is_full()) KEELSON_RETURN_IF_ERROR(limit_growth());
  return true;
}

// A commit whose new pages fit in the WAL but not in the file would end all writes, deletes too.
absl::Status SqliteSession::limit_growth() {
  KEELSON_ASSIGN_OR_RETURN(const int64_t pages, query_integer("PRAGMA page_count"));
  const int64_t spare =
      shared_.reserve->held() / kPageBytes - shared_.wal->pages() - kShortWalPages;
  growth_limited_ = true;
  return execute("PRAGMA max_page_count = " +
                 std::to_string(pages + std::max<int64_t>(spare, 0) / 2));
}

absl::StatusOr<bool> SqliteSession::has_table(std::string_view table) {
  KEELSON_ASSIGN_OR_RETURN(
      const int64_t found,
      query_integer("SELECT 1 FROM sqlite_master WHERE type = 'table' AND name = $1",
                    {sql::Text{table}}));
  return found != 0;
}

absl::StatusOr<sql::DatabaseSize> SqliteSession::size() {
  KEELSON_ASSIGN_OR_RETURN(const int64_t pages, query_integer("PRAGMA page_count"));
  KEELSON_ASSIGN_OR_RETURN(const int64_t free, query_integer("PRAGMA freelist_count"));
  KEELSON_ASSIGN_OR_RETURN(const int64_t bytes, query_integer("PRAGMA page_size"));
  return sql::DatabaseSize{pages * bytes, (pages - free) * bytes};
}

absl::StatusOr<sql::ServerIdentity> SqliteSession::identify() {
  return sql::ServerIdentity{std::string(shared_.identity), 1};
}

absl::Status SqliteSession::clean_up() {
  if (shared_.wal == nullptr) return copy_wal(SQLITE_CHECKPOINT_PASSIVE).status();
  return shared_.wal->run([this](bool locked) {
    const bool truncate = locked && volume_is_full();
    absl::Status status =
        copy_wal(truncate ? SQLITE_CHECKPOINT_TRUNCATE : SQLITE_CHECKPOINT_PASSIVE).status();
    if (truncate) refill_reserve();
    return status;
  });
}

// A truncation holds the write lock while it waits for readers, so it must not wait.
absl::StatusOr<bool> SqliteSession::copy_wal(int mode) {
  sqlite3_busy_timeout(handle_, 0);
  const int code = sqlite3_wal_checkpoint_v2(handle_, nullptr, mode, nullptr, nullptr);
  sqlite3_busy_timeout(handle_, busy_milliseconds_);
  if (code == SQLITE_BUSY) return true;
  if (code != SQLITE_OK) return failed(code);
  if (mode == SQLITE_CHECKPOINT_TRUNCATE && shared_.wal != nullptr) shared_.wal->set_pages(0);
  return false;
}

// A file that was made without auto_vacuum, as the shell makes one from a dump. Writers wait, so
// only a small one is written anew, of so many pages.
absl::Status SqliteSession::rewrite(int64_t pages) {
  if (pages > kMaxOnlineVacuumPages) {
    return {sql::kRejected,
            "the database was created without auto_vacuum and is too large to vacuum online: "
            "stop the server and run sqlite3 FILE 'PRAGMA auto_vacuum = INCREMENTAL; VACUUM'"};
  }
  if (shared_.reserve != nullptr && shared_.reserve->lacks(pages * kPageBytes))
    return {sql::kNoWrites, "the disk has no room for a copy of the database, which VACUUM needs"};
  absl::Status error = execute("PRAGMA auto_vacuum = INCREMENTAL");
  if (error.ok()) error = execute("VACUUM");
  // There is no folder for the copy that it makes first.
  if (!error.ok() && last_error_ == SQLITE_CANTOPEN)
    return sql::error(sql::kRejected, base::error_text(error));
  return error.ok() ? clean_up() : error;
}

// Free pages have what was in them. Where rows were removed without
// secure_delete, as they are by other programs and earlier versions, pages in use do as well: only
// a file that is written anew is rid of that.
absl::StatusOr<bool> SqliteSession::scrub(std::string& warning) {
  warning.clear();
  KEELSON_ASSIGN_OR_RETURN(const bool more, release_space(true));
  if (more) return true;
  KEELSON_ASSIGN_OR_RETURN(const int64_t pages, query_integer("PRAGMA page_count"));
  const absl::Status status = rewrite(pages);
  if (status.code() != sql::kRejected) {
    KEELSON_RETURN_IF_ERROR(status);
    return false;
  }
  const std::string cause = pages > kMaxOnlineVacuumPages ? "too large" : base::error_text(status);
  warning =
      "the database file may still contain deleted plaintext and cannot be vacuumed online (" +
      cause + "): stop the server and run sqlite3 FILE VACUUM";
  return false;
}

absl::StatusOr<bool> SqliteSession::truncate_wal() {
  KEELSON_RETURN_IF_ERROR(clean_up());  // most of the work, beside writes
  KEELSON_RETURN_IF_ERROR(begin_write("truncating the WAL"));
  absl::StatusOr<bool> blocked = copy_wal(SQLITE_CHECKPOINT_TRUNCATE);
  end_write();
  return blocked;
}

absl::StatusOr<bool> SqliteSession::release_space(bool all) {
  constexpr int64_t kPortion = 1000;         // pages, of 4 KiB; some 10 ms, and a sync
  constexpr int64_t kSparePages = 4 * 1024;  // the log's rows come and go
  constexpr int64_t kSparePart = 10, kStep = 4;
  constexpr base::Duration kMaxPortionTime = std::chrono::milliseconds(100);
  KEELSON_ASSIGN_OR_RETURN(const int64_t pages, query_integer("PRAGMA page_count"));
  KEELSON_ASSIGN_OR_RETURN(const int64_t free, query_integer("PRAGMA freelist_count"));
  KEELSON_ASSIGN_OR_RETURN(const int64_t kind, query_integer("PRAGMA auto_vacuum"));
  // On a full volume, the reserve needs the space.
  const int64_t kept = all || volume_is_full() ? 0 : std::max(kSparePages, pages / kSparePart);
  if (free <= kept) return false;
  if (kind != kIncrementalVacuum) {
    if (all) KEELSON_RETURN_IF_ERROR(rewrite(pages - free));
    return false;
  }
  // Each page is read under the write lock, so on a slow disk the portion ends early.
  int64_t released = 0;
  KEELSON_RETURN_IF_ERROR(transaction([&] {
    do {
      KEELSON_RETURN_IF_ERROR(execute("PRAGMA incremental_vacuum(" + std::to_string(kStep) + ")"));
      released += kStep;
    } while (released < std::min(free, kPortion) && shared_.writer.held_for() < kMaxPortionTime);
    return absl::OkStatus();
  }));
  if (free - released > kept) return true;
  // The file becomes shorter when SQLite's own log has been brought into it.
  KEELSON_RETURN_IF_ERROR(clean_up());
  return false;
}

}  // namespace keelson::sqlite
