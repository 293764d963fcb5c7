// One connection to a PostgreSQL server, or to a pooler before it.
//
// A pooler that pools transactions (PgBouncer's pool_mode) gives every transaction any server
// process: prepared statements, settings and LISTEN of a session are lost. A stateless session uses
// none of them. A pooler shows by the process that it names as the server's at the start.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "backends/postgres/connection.h"
#include "backends/postgres/primary.h"
#include "backends/sql/session.h"

namespace keelson::postgres {

class PostgresSession final : public sql::Session {
 public:
  struct Where {
    std::string schema, quoted_schema;
    std::string key_head;  // the statement kKeyHead of postgres_database.cc
    // How long a transaction may be idle, and one that reads one state; "0": as long as it likes.
    std::string idle_limit, load_limit;
    bool listen = false;
    bool stateless = false;    // also without a pooler that shows
    bool must_be_own = false;  // refuse a pooler that pools transactions
  };
  // kRefused with a sentence where no server can be written to, and for a pooler that does not do.
  static sql::SqlError open(Where where, Primary& primary, const std::shared_ptr<Lines>& lines,
                            std::unique_ptr<sql::Session>& out);

  using sql::Session::execute;
  sql::SqlError execute(std::string_view sql, std::span<const sql::Param> params,
                        sql::RowFn row) override;
  sql::SqlError begin(sql::Isolation isolation) override;
  sql::SqlError commit() override;
  void rollback() override;
  sql::SqlError append(const Append& batch, sql::Position& out) override;
  sql::SqlError block_appends() override;
  sql::SqlError insert_rows(std::string_view table, std::span<const std::string_view> columns,
                            absl::FunctionRef<bool(std::span<sql::Param> row)> next) override;
  sql::SqlError lock(bool wait, bool& taken) override;
  sql::SqlError has_table(std::string_view table, bool& out) override;
  sql::SqlError has_table_anywhere(std::string_view table, bool& out) override;
  sql::SqlError has_keys(std::string_view table, bool& out) override;
  sql::SqlError announce(int64_t own) override;
  sql::SqlError wait_notified(base::Duration at_most, int64_t own, Notified& out) override;
  sql::SqlError size(int64_t& total, int64_t& in_use) override;
  sql::SqlError tidy() override;

 private:
  PostgresSession(Where where, std::unique_ptr<Connection> connection);
  sql::SqlError prepare_session(const ServerFacts& facts, Primary& primary,
                                const std::shared_ptr<Lines>& lines);
  bool shares_server(Primary& primary, const std::shared_ptr<Lines>& lines);
  sql::SqlError run(std::string_view sql, std::span<const sql::Param> params, sql::RowFn row);
  sql::SqlError alone(absl::FunctionRef<sql::SqlError()> statement);
  sql::SqlError judged(sql::SqlError error);
  sql::SqlError append_behind(int64_t reached, const Append& batch, bool& appended,
                              sql::Position& out);

  Where where_;
  const std::string channel_;
  const int64_t lock_key_;
  const std::string append_, append_and_notify_;
  const std::unique_ptr<Connection> connection_;
  // The role's settings do not suit statements by themselves, and a stateless session keeps no
  // others.
  bool unsuitable_ = false;
  bool open_ = false;                                      // a transaction
  std::map<std::string, std::string, std::less<>> names_;  // of prepared statements, by their text
};

}  // namespace keelson::postgres
