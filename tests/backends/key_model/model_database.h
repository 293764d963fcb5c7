// An SQLite file that instances share as they would a PostgreSQL database. One thread.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "backends/sql/session.h"
#include "backends/sql/text.h"

namespace keelson::tests {

struct DatabaseFaults {
  bool skip_keyring_check = false;  // the injected bug
  int calls_until_crash = -1;       // at 0 every call fails; negative: never
  bool reader_holds_wal = false;
};

// Its clock stands still, so an instance is live until the test resets its heartbeat.
class ModelDatabase final : public sql::Database {
 public:
  ModelDatabase(std::unique_ptr<sql::Database> file, DatabaseFaults& faults)
      : file_(std::move(file)), faults_(faults) {}

  sql::SqlError connect(bool listen, std::unique_ptr<sql::Session>& out) const override;
  bool exclusive() const override { return false; }
  bool notifies() const override { return false; }
  std::string expand(std::string_view text) const override {
    return file_->expand(sql::replaced(text, {{"{now}", "1000000"}}));
  }

 private:
  class Pooled;
  const std::unique_ptr<sql::Database> file_;
  DatabaseFaults& faults_;
  mutable std::vector<std::unique_ptr<sql::Session>> idle_;
};

class ModelDatabase::Pooled final : public sql::Session {
 public:
  Pooled(std::unique_ptr<sql::Session> session, const ModelDatabase& database)
      : session_(std::move(session)), database_(database) {}
  ~Pooled() override {
    session_->rollback();
    database_.idle_.push_back(std::move(session_));
  }

  using sql::Session::execute;
  sql::SqlError execute(std::string_view text, std::span<const sql::Param> params,
                        sql::RowFn row) override {
    return crashed() ? lost() : session_->execute(text, params, row);
  }
  sql::SqlError begin(sql::Isolation isolation) override { return session_->begin(isolation); }
  sql::SqlError commit() override { return crashed() ? lost() : session_->commit(); }
  void rollback() override { session_->rollback(); }
  sql::SqlError append(const Append& batch, sql::Position& out) override {
    Append sent = batch;
    if (database_.faults_.skip_keyring_check) sent.fence.reset();
    return crashed() ? lost() : session_->append(sent, out);
  }
  sql::SqlError insert_rows(std::string_view table, std::span<const std::string_view> columns,
                            absl::FunctionRef<bool(std::span<sql::Param> row)> next) override {
    return session_->insert_rows(table, columns, next);
  }
  sql::SqlError lock(bool wait, bool& taken) override { return session_->lock(wait, taken); }
  sql::SqlError has_table(std::string_view table, bool& out) override {
    return session_->has_table(table, out);
  }
  sql::SqlError announce(int64_t) override { return {}; }
  sql::SqlError wait_notified(base::Duration, int64_t, Notified&) override { return {}; }
  sql::SqlError size(int64_t& total, int64_t& in_use) override {
    return session_->size(total, in_use);
  }
  sql::SqlError tidy() override { return {}; }
  sql::SqlError truncate_wal(bool& blocked) override {
    blocked = database_.faults_.reader_holds_wal;
    return {};
  }

 private:
  bool crashed() {
    int& left = database_.faults_.calls_until_crash;
    if (left > 0) --left;
    return left == 0;
  }
  static sql::SqlError lost() { return {sql::Failure::kLost, "the instance was killed"}; }

  std::unique_ptr<sql::Session> session_;
  const ModelDatabase& database_;
};

inline sql::SqlError ModelDatabase::connect(bool listen, std::unique_ptr<sql::Session>& out) const {
  std::unique_ptr<sql::Session> session;
  if (idle_.empty()) {
    sql::SqlError error = file_->connect(listen, session);
    if (error.ok()) error = session->execute("PRAGMA synchronous = OFF");
    if (!error.ok()) return error;
  } else {
    session = std::move(idle_.back());
    idle_.pop_back();
  }
  out = std::make_unique<Pooled>(std::move(session), *this);
  return {};
}

}  // namespace keelson::tests
