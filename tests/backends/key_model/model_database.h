// An SQLite file that instances share as they would a PostgreSQL database. One thread.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "api/base/status.h"
#include "backends/sql/driver/forwarding.h"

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
      : file_(std::move(file)), dialect_(file_->dialect()), faults_(faults) {
    dialect_.now = "1000000";
  }

  absl::StatusOr<std::unique_ptr<sql::Session>> connect(
      const sql::ConnectOptions& options) const override;
  bool exclusive() const override { return false; }
  const sql::Dialect& dialect() const override { return dialect_; }

 private:
  class Pooled;
  const std::unique_ptr<sql::Database> file_;
  sql::Dialect dialect_;
  DatabaseFaults& faults_;
  mutable std::vector<std::unique_ptr<sql::Session>> idle_;
};

class ModelDatabase::Pooled final : public sql::ForwardingSession {
 public:
  Pooled(std::unique_ptr<sql::Session> session, const ModelDatabase& database)
      : ForwardingSession(database.dialect_, std::move(session)), database_(database) {}
  ~Pooled() override {
    inner_->rollback();
    database_.idle_.push_back(std::move(inner_));
  }

  absl::StatusOr<int64_t> run(std::string_view text, sql::Params params, sql::RowFn row) override {
    return crashed() ? lost() : inner_->run(text, params, row);
  }
  absl::Status commit() override { return crashed() ? lost() : inner_->commit(); }
  absl::StatusOr<sql::Position> append(const sql::Append& batch) override {
    sql::Append sent = batch;
    if (database_.faults_.skip_keyring_check) sent.fence.reset();
    return crashed() ? lost() : inner_->append(sent);
  }
  absl::Status clean_up() override { return absl::OkStatus(); }
  absl::StatusOr<bool> release_space(bool /*all*/) override { return false; }
  absl::StatusOr<bool> scrub(std::string& /*warning*/) override { return false; }
  absl::StatusOr<bool> truncate_wal() override { return database_.faults_.reader_holds_wal; }

 private:
  bool crashed() {
    int& left = database_.faults_.calls_until_crash;
    if (left > 0) --left;
    return left == 0;
  }
  static absl::Status lost() { return sql::error(sql::kConnectionLost, "the instance was killed"); }

  const ModelDatabase& database_;
};

inline absl::StatusOr<std::unique_ptr<sql::Session>> ModelDatabase::connect(
    const sql::ConnectOptions& options) const {
  std::unique_ptr<sql::Session> session;
  if (idle_.empty()) {
    KEELSON_ASSIGN_OR_RETURN(session, file_->connect(options));
    KEELSON_RETURN_IF_ERROR(session->execute("PRAGMA synchronous = OFF"));
  } else {
    session = std::move(idle_.back());
    idle_.pop_back();
  }
  return std::make_unique<Pooled>(std::move(session), *this);
}

}  // namespace keelson::tests
