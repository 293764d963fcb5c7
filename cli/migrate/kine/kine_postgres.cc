// kine's table in PostgreSQL, through libpqxx. Nothing is kept in the session, so this also works
// behind a transaction pooler. Like kine, it uses the role's current schema.
#include <array>
#include <memory>
#include <new>
#include <pqxx/nontransaction>
#include <pqxx/result>
#include <pqxx/transaction>
#include <utility>
#include <vector>

#include "api/base/check.h"
#include "api/base/digest.h"
#include "api/base/status.h"
#include "backends/postgres/binary.h"
#include "backends/postgres/primary.h"
#include "backends/postgres/settings.h"
#include "cli/migrate/kine/kine_table.h"
#include "cli/migrate/kine/pqxx_connection.h"

namespace keelson::migrate {
namespace {

// Transactions are idle while hashes are computed.
constexpr std::string_view kNoIdleTimeout = "0";

// Throws if a column has an unexpected type. A view from bytes() is valid until the next call.
class PqxxRow final : public sql::Row {
 public:
  explicit PqxxRow(const pqxx::row& row) : row_(row) {}
  int64_t integer(int column) const override { return row_[column].as<int64_t>(); }
  std::string_view bytes(int column) const override {
    // Unlike libpqxx 7, libpq also decodes what a role with bytea_output = escape receives.
    size_t size = 0;
    const auto* text = reinterpret_cast<const unsigned char*>(row_[column].c_str());
    decoded_.reset(PQunescapeBytea(text, &size));
    if (decoded_ == nullptr) throw std::bad_alloc();
    return {reinterpret_cast<const char*>(decoded_.get()), size};
  }
  std::string_view text(int column) const override { return row_[column].c_str(); }
  bool null(int column) const override { return row_[column].is_null(); }

 private:
  const pqxx::row& row_;
  mutable std::unique_ptr<unsigned char, void (*)(void*)> decoded_{nullptr, PQfreemem};
};

class PostgresKineTable final : public KineTable {
 public:
  PostgresKineTable(std::unique_ptr<postgres::Connection> connection, bool suitable_settings)
      : connection_(std::move(connection)), suitable_settings_(suitable_settings) {}
  absl::Status attach() { return connection_.attach(); }

  absl::StatusOr<bool> exists() override {
    KEELSON_ASSIGN_OR_RETURN(
        const int64_t tables,
        query_integer("SELECT count(*) FROM pg_tables WHERE tablename = 'kine' "
                      "AND schemaname = coalesce(current_schema(), 'public')"));
    return tables != 0;
  }

  // If Keelson's schema has the role's name, creating it moves kine's table to second place in the
  // search path.
  absl::StatusOr<bool> readable() override {
    KEELSON_ASSIGN_OR_RETURN(
        const int64_t displaced,
        query_integer("SELECT count(*) FROM pg_tables WHERE tablename = 'log_head' "
                      "AND schemaname = current_schema() AND to_regclass('kine') IS NOT NULL"));
    return displaced != 0 ? true : exists();
  }

  // kine polls its table every second, so the table appears in the last statement of its
  // connections. Autovacuum workers are excluded. Other roles' statements may be hidden.
  absl::Status check_unused() override {
    int64_t clients = 0;
    std::string hidden_roles;
    const auto visit = [&](const sql::Row& row) {
      clients = row.integer(0);
      hidden_roles = row.text(1);
    };
    KEELSON_RETURN_IF_ERROR(query(
        "SELECT count(*) FILTER (WHERE backend_type = 'client backend' AND query ILIKE '%kine%'), "
        "coalesce(string_agg(DISTINCT CAST(usename AS TEXT), ', ') "
        "FILTER (WHERE backend_type IS NULL AND usesysid IS NOT NULL), '') "
        "FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()",
        {}, visit));
    if (clients != 0)
      return absl::FailedPreconditionError("kine is still connected; stop kine first");
    if (hidden_roles.empty()) return absl::OkStatus();
    return absl::FailedPreconditionError(
        "cannot check whether kine is running: this role may not inspect the connections of " +
        hidden_roles +
        ". Close them, or connect as kine's role or as a role with pg_read_all_stats");
  }

  absl::Status begin_snapshot() override {
    KEELSON_CHECK(transaction_ == nullptr, "one transaction at a time");
    return connection_.run([&] { transaction_ = new_snapshot(); });
  }

  absl::Status begin_write() override {
    KEELSON_CHECK(transaction_ == nullptr, "one transaction at a time");
    return connection_.run([&] {
      transaction_ = std::make_unique<pqxx::work>(connection_.native());
      // pqxx::work takes the role's default, under which rows committed while we wait for the
      // locks could be invisible.
      transaction_->exec("SET TRANSACTION ISOLATION LEVEL READ COMMITTED");
      transaction_->exec(postgres::transaction_settings(kNoIdleTimeout));
      // Serializes concurrent migrations while there is no table to lock.
      const pqxx::result schema = transaction_->exec("SELECT coalesce(current_schema(), 'public')");
      const uint64_t lock = base::fnv1a64("keelson " + schema.at(0).at(0).as<std::string>());
      exec_with(*transaction_, "SELECT pg_advisory_xact_lock($1)",
                std::array{static_cast<int64_t>(lock)});
      transaction_->exec(
          "CREATE TABLE IF NOT EXISTS kine (id BIGSERIAL PRIMARY KEY, name text COLLATE \"C\", "
          "created INTEGER, deleted INTEGER, create_revision BIGINT, prev_revision BIGINT, "
          "lease INTEGER, value bytea, old_value bytea)");
      transaction_->exec("LOCK TABLE kine IN EXCLUSIVE MODE");
    });
  }

  // One statement with a binary array per column, so values need no escaping.
  absl::Status insert(std::span<const KineRow> rows) override {
    KEELSON_CHECK(transaction_ != nullptr && !rows.empty(), "a batch has rows and a transaction");
    std::array<postgres::ArrayParam, kKineColumns.size()> arrays;
    for (const KineRow& row : rows) {
      const auto columns = columns_of(row);
      for (size_t i = 0; i < columns.size(); ++i) arrays[i].add(columns[i]);
    }
    return connection_.run([&] {
      std::vector<std::string> params;
      for (postgres::ArrayParam& array : arrays) params.emplace_back(array.finish());
      exec_with(
          *transaction_,
          "INSERT INTO kine (id, name, created, deleted, create_revision, prev_revision, lease, "
          "value) SELECT * FROM unnest($1::bigint[], $2::text[], $3::bigint[], $4::bigint[], "
          "$5::bigint[], $6::bigint[], $7::bigint[], $8::bytea[])",
          params);
    });
  }

  absl::Status commit() override {
    KEELSON_CHECK(transaction_ != nullptr, "a transaction is open");
    // This also fails in an aborted transaction, where COMMIT would roll back without an error.
    KEELSON_RETURN_IF_ERROR(
        execute("SELECT setval(pg_get_serial_sequence('kine', 'id'), (SELECT max(id) FROM kine))"));
    return commit_transaction();
  }
  void rollback() override { transaction_.reset(); }

  absl::StatusOr<bool> is_unfinished() override {
    KEELSON_ASSIGN_OR_RETURN(
        const int64_t constraints,
        query_integer("SELECT count(*) FROM pg_constraint WHERE conrelid = to_regclass('kine') "
                      "AND conname = '" +
                      std::string(kKineUnfinished) + "'"));
    return constraints != 0;
  }

  // A role that may fill the table need not own it. The table then stays unmarked.
  absl::Status set_unfinished(bool unfinished) override {
    KEELSON_ASSIGN_OR_RETURN(const bool marked, is_unfinished());
    if (marked == unfinished) return absl::OkStatus();
    const std::string constraint = "CONSTRAINT \"" + std::string(kKineUnfinished) + "\"";
    if (!unfinished) return execute("ALTER TABLE kine DROP " + constraint);
    return execute("DO $$ BEGIN ALTER TABLE kine ADD " + constraint +
                   " CHECK (false); EXCEPTION WHEN insufficient_privilege THEN NULL; END $$");
  }

 private:
  using Transaction = std::unique_ptr<pqxx::transaction_base>;

  absl::Status commit_transaction() override {
    return connection_.run([&] { std::exchange(transaction_, nullptr)->commit(); });
  }

  Transaction new_snapshot() {
    Transaction snapshot = std::make_unique<pqxx::work>(connection_.native());
    snapshot->exec("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ READ ONLY");
    snapshot->exec(postgres::load_settings(kNoIdleTimeout));
    return snapshot;
  }

  absl::Status query(const std::string& statement, std::span<const int64_t> params,
                     sql::RowFn visit) override {
    return connection_.run([&] {
      // A single read needs a transaction only to override the role's timeouts.
      Transaction single;
      if (transaction_ == nullptr) {
        single = suitable_settings_ ? std::make_unique<pqxx::nontransaction>(connection_.native())
                                    : new_snapshot();
      }
      pqxx::transaction_base& scope = single != nullptr ? *single : *transaction_;
      const pqxx::result result = exec_with(scope, statement, params);
      for (const pqxx::row& row : result) visit(PqxxRow(row));
    });
  }

  PqxxConnection connection_;
  const bool suitable_settings_;  // see postgres::kSuitable
  Transaction transaction_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<KineTable>> open_kine_postgres(const std::string& url) {
  postgres::Primary primary(url);
  std::unique_ptr<postgres::Connection> connection;
  postgres::ServerFacts facts;
  KEELSON_RETURN_IF_ERROR(primary.connect(std::make_shared<sql::Sockets>(), connection, facts));
  auto table = std::make_unique<PostgresKineTable>(std::move(connection), facts.suitable);
  KEELSON_RETURN_IF_ERROR(table->attach());
  return table;
}

}  // namespace keelson::migrate
