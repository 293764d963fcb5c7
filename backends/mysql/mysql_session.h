// A session of the SQL log on MySQL, MariaDB or a Galera node.
#pragma once

#include <memory>
#include <string>

#include "backends/mysql/connection.h"
#include "backends/sql/driver/session.h"

namespace keelson::mysql {

// The tables are named SCHEMA_TABLE. REQUIRES: `schema` is a plain identifier.
sql::Dialect make_dialect(const std::string& schema);

// A statement that may write, and a commit, fail with kConnectionLost unless {writable} holds.
class MysqlSession final : public sql::Session {
 public:
  // With `limit_idle_time`, the server ends a transaction whose client has paused.
  static absl::StatusOr<std::unique_ptr<MysqlSession>> open(const sql::Dialect& dialect,
                                                            std::unique_ptr<Connection> connection,
                                                            bool limit_idle_time);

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
  absl::StatusOr<sql::DatabaseSize> size() override;
  absl::StatusOr<sql::ServerIdentity> identify() override;
  absl::Status block_appends() override;
  absl::Status sync_visible_commits() override;

  // USER@HOST of a connection to this database that is not Keelson's, or "". On Galera it sees one
  // node, and recognizes only the connections of this process.
  absl::StatusOr<std::string> find_foreign_client();

 private:
  MysqlSession(const sql::Dialect& dialect, std::unique_ptr<Connection> connection,
               bool limit_idle_time);
  absl::Status configure();
  absl::Status send_commit();
  std::string restore_settings() const;
  std::string ending(const char* verb) const;
  std::string append_packet(bool own_transaction) const;
  absl::Status explain_refused_append(const sql::Append& batch);

  const std::unique_ptr<Connection> connection_;
  const bool limit_idle_time_;
  const std::string append_;  // without the start and the end of its transaction
  const std::string read_back_;
  const std::string write_guard_;
  bool galera_ = false, binary_log_ = false;
  bool open_ = false;           // a transaction
  bool failed_ = false;         // a statement of it, which the server does not always roll back
  bool has_savepoint_ = false;  // see galera_transaction.h
};

}  // namespace keelson::mysql
