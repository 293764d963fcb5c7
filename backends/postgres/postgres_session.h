// One connection to a PostgreSQL server, or to a pooler before it.
//
// A pooler that pools transactions (PgBouncer's pool_mode) gives every transaction any server
// process: prepared statements, settings and LISTEN of a session are lost. A stateless session uses
// none of them. A pooler shows by the process that it names as the server's at the start.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "backends/postgres/connection.h"
#include "backends/postgres/primary.h"
#include "backends/sql/driver/session.h"

namespace keelson::postgres {

class PostgresSession final : public sql::Session {
 public:
  struct Where {
    std::string schema;
    std::string key_head;  // the statement kKeyHead of postgres_database.cc
    // How long a transaction may be idle, and one that reads one state; "0": as long as it likes.
    std::string idle_limit, load_limit;
    bool listen = false;
    bool stateless = false;    // also without a pooler that shows
    bool must_be_own = false;  // refuse a pooler that pools transactions
  };
  // kRejected if the server is a standby, or the pooler is unsuitable.
  static absl::StatusOr<std::unique_ptr<sql::Session>> open(
      const sql::Dialect& dialect, Where where, Primary& primary,
      const std::shared_ptr<sql::Sockets>& sockets);
  // As sql::Database::contact().
  static absl::StatusOr<sql::Contact> contact(const sql::Dialect& dialect, Where where,
                                              Primary& primary, const std::string& address,
                                              const std::shared_ptr<sql::Sockets>& sockets);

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
  absl::StatusOr<bool> has_foreign_table(std::string_view table) override;
  absl::StatusOr<std::vector<std::string>> readable_tables(std::string_view table) override;
  absl::StatusOr<sql::DatabaseSize> size() override;
  absl::StatusOr<sql::ServerIdentity> identify() override;
  absl::Status block_appends() override;
  absl::StatusOr<std::string> find_table_without_key(
      std::span<const std::string_view> tables) override;
  absl::Status check_engine() override;
  absl::Status announce(int64_t instance) override;
  absl::StatusOr<sql::Notifications> wait_for_notifications(base::Duration timeout,
                                                            int64_t instance) override;
  absl::Status clean_up() override;

 private:
  struct Statement {
    int unprepared_runs = 0;
    std::string name;  // "" until it is prepared
  };

  PostgresSession(const sql::Dialect& dialect, Where where, std::unique_ptr<Connection> connection);
  absl::Status prepare_session(const ServerFacts& facts, Primary& primary,
                               const std::shared_ptr<sql::Sockets>& sockets);
  bool shares_server(Primary& primary, const std::shared_ptr<sql::Sockets>& sockets);
  absl::Status query(std::string_view sql, sql::Params params, sql::RowFn row);
  absl::Status with_own_settings(absl::FunctionRef<absl::Status()> statement);
  absl::Status detect_standby(absl::Status status);
  absl::Status try_append(int64_t known_seq, const sql::Append& batch,
                          std::optional<sql::Position>& out);
  absl::StatusOr<bool> has_rows(std::string_view statement, sql::Params params);

  Where where_;
  const std::string channel_;
  const int64_t lock_key_;
  const std::string append_, append_and_notify_;
  const std::unique_ptr<Connection> connection_;
  // The role's settings do not suit statements by themselves, and a stateless session keeps no
  // others.
  bool unsuitable_ = false;
  bool open_ = false;                                         // a transaction
  std::map<std::string, Statement, std::less<>> statements_;  // by their text
  int prepared_count_ = 0;
};

}  // namespace keelson::postgres
