// kine's table in MySQL or MariaDB.
//
// Schema changes commit at once there, so the table stays marked while it is filled, in as many
// transactions as that takes. The mark is another name for the column old_value, which kine reads
// when it starts.
#include <memory>
#include <utility>
#include <vector>

#include "api/base/status.h"
#include "backends/mysql/mysql_database.h"
#include "backends/mysql/mysql_session.h"
#include "cli/migrate/claim.h"
#include "cli/migrate/kine/kine_table.h"

namespace keelson::migrate {
namespace {

// kine adds no index to a table that exists.
constexpr char kCreateKineTable[] =
    "CREATE TABLE IF NOT EXISTS kine (id BIGINT UNSIGNED AUTO_INCREMENT PRIMARY KEY, "
    "name VARCHAR(630) CHARACTER SET ascii, created INTEGER, deleted INTEGER, "
    "create_revision BIGINT UNSIGNED, prev_revision BIGINT UNSIGNED, lease INTEGER, "
    "value MEDIUMBLOB, old_value MEDIUMBLOB, INDEX kine_name_index (name), "
    "INDEX kine_name_id_index (name, id), INDEX kine_id_deleted_index (id, deleted), "
    "INDEX kine_prev_revision_index (prev_revision), "
    "UNIQUE INDEX kine_name_prev_revision_uindex (name, prev_revision)) ENGINE = InnoDB";

class MysqlKineTable final : public KineTable {
 public:
  MysqlKineTable(base::MysqlDsn dsn, KineUse use)
      : database_({.dsn = std::move(dsn), .create_database = use == KineUse::kCreate}) {
    dialect_.prefix.clear();
  }
  absl::Status connect() {
    KEELSON_ASSIGN_OR_RETURN(auto connection, database_.open_primary());
    KEELSON_ASSIGN_OR_RETURN(session_,
                             mysql::MysqlSession::open(dialect_, std::move(connection), false));
    return absl::OkStatus();
  }

  absl::StatusOr<bool> exists() override { return session_->has_table("kine"); }

  absl::Status check_unused() override {
    KEELSON_ASSIGN_OR_RETURN(const std::string client, session_->find_foreign_client());
    if (client.empty()) return absl::OkStatus();
    return absl::FailedPreconditionError("kine or another client is still connected, as " + client +
                                         "; stop kine first");
  }

  absl::Status begin_snapshot() override { return session_->begin(sql::Isolation::kSnapshot); }

  absl::Status begin_write() override {
    KEELSON_ASSIGN_OR_RETURN(const int64_t locked, lock());
    if (locked == 0) return claimed_error("table kine");
    KEELSON_RETURN_IF_ERROR(execute(kCreateKineTable));
    KEELSON_ASSIGN_OR_RETURN(const bool interrupted, is_unfinished());
    return interrupted ? execute("TRUNCATE TABLE kine") : absl::OkStatus();
  }

  absl::Status insert(std::span<const KineRow> rows) override {
    batch_ends_.push_back(rows.back().id);
    return session_->transaction([&] { return insert_kine_rows(*session_, rows); });
  }

  absl::Status fill_old_values() override {
    int64_t done = 0;
    for (const int64_t last : batch_ends_) {
      KEELSON_RETURN_IF_ERROR(session_->execute(
          "UPDATE kine k JOIN kine p ON p.id = k.prev_revision SET k." + mark_ +
              " = p.value WHERE k.id > $1 AND k.id <= $2 AND k.name <> 'compact_rev_key'",
          {std::exchange(done, last), last}));
    }
    return absl::OkStatus();
  }

  absl::Status commit() override { return commit_transaction(); }
  void rollback() override { session_->rollback(); }

  absl::StatusOr<bool> is_unfinished() override {
    KEELSON_ASSIGN_OR_RETURN(
        const int64_t found,
        session_->query_integer("SELECT 1 FROM information_schema.columns WHERE table_schema = "
                                "DATABASE() AND table_name = 'kine' AND column_name = $1",
                                {sql::Text{kKineUnfinished}}));
    return found != 0;
  }

  // The mark is removed only by the commit.
  absl::Status set_unfinished(bool unfinished) override {
    unmark_ = !unfinished;
    KEELSON_ASSIGN_OR_RETURN(const bool marked, is_unfinished());
    if (marked) return absl::OkStatus();
    return rename_column("old_value", mark_);
  }

 private:
  // A lock's name has at most 64 characters. Every release uses MD5 where the server has it, so
  // that they exclude each other; MySQL 9.6 does not.
  absl::StatusOr<int64_t> lock() {
    const auto take = [&](const std::string& hash) {
      return query_integer("SELECT GET_LOCK(CONCAT('keelson migrate ', " + hash + "), 3)");
    };
    const absl::StatusOr<int64_t> locked = take("MD5(DATABASE())");
    if (locked.status().code() != sql::kRejected) return locked;
    return take("LEFT(SHA2(DATABASE(), 256), 32)");
  }

  // kine also runs on servers that lack RENAME COLUMN.
  absl::Status rename_column(const std::string& from, const std::string& to) {
    return execute("ALTER TABLE kine CHANGE COLUMN " + from + " " + to + " MEDIUMBLOB");
  }

  absl::Status commit_transaction() override {
    return unmark_ ? rename_column(mark_, "old_value") : absl::OkStatus();
  }

  absl::Status query(const std::string& statement, std::span<const int64_t> params,
                     sql::RowFn visit) override {
    const std::vector<sql::Param> values(params.begin(), params.end());
    return session_->run(statement, values, visit).status();
  }

  const mysql::MysqlDatabase database_;
  sql::Dialect dialect_ = database_.dialect();
  const std::string mark_ = "`" + std::string(kKineUnfinished) + "`";
  std::unique_ptr<mysql::MysqlSession> session_;
  std::vector<int64_t> batch_ends_;  // the last ID of each insert()
  bool unmark_ = false;
};

}  // namespace

absl::StatusOr<std::unique_ptr<KineTable>> open_kine_mysql(base::MysqlDsn dsn, KineUse use) {
  auto table = std::make_unique<MysqlKineTable>(std::move(dsn), use);
  KEELSON_RETURN_IF_ERROR(table->connect());
  return table;
}

}  // namespace keelson::migrate
