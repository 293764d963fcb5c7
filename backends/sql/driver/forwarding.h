// Base classes for decorators, which override only the methods that they change.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "backends/sql/driver/database.h"
#include "backends/sql/driver/session.h"

namespace keelson::sql {

class ForwardingSession : public Session {
 public:
  ForwardingSession(const Dialect& dialect, std::unique_ptr<Session> inner)
      : Session(dialect), inner_(std::move(inner)) {}

  absl::StatusOr<int64_t> run(std::string_view sql, Params params, RowFn row) override {
    return inner_->run(sql, params, row);
  }
  absl::Status begin(Isolation isolation) override { return inner_->begin(isolation); }
  absl::Status commit() override { return inner_->commit(); }
  void rollback() override { inner_->rollback(); }
  bool in_transaction() const override { return inner_->in_transaction(); }
  absl::StatusOr<Position> append(const Append& batch) override { return inner_->append(batch); }
  absl::Status insert_rows(std::string_view table, std::span<const std::string_view> columns,
                           NextRowFn next) override {
    return inner_->insert_rows(table, columns, next);
  }
  absl::StatusOr<bool> lock(bool wait) override { return inner_->lock(wait); }
  absl::StatusOr<bool> has_table(std::string_view table) override {
    return inner_->has_table(table);
  }
  absl::StatusOr<bool> has_foreign_table(std::string_view table) override {
    return inner_->has_foreign_table(table);
  }
  absl::StatusOr<std::vector<std::string>> readable_tables(std::string_view table) override {
    return inner_->readable_tables(table);
  }
  absl::StatusOr<DatabaseSize> size() override { return inner_->size(); }
  absl::StatusOr<ServerIdentity> identify() override { return inner_->identify(); }
  bool renew_if_expired() override { return inner_->renew_if_expired(); }
  absl::Status block_appends() override { return inner_->block_appends(); }
  absl::Status sync_visible_commits() override { return inner_->sync_visible_commits(); }
  absl::StatusOr<std::string> find_table_without_key(
      std::span<const std::string_view> tables) override {
    return inner_->find_table_without_key(tables);
  }
  absl::Status check_engine() override { return inner_->check_engine(); }
  absl::Status announce(int64_t instance) override { return inner_->announce(instance); }
  absl::StatusOr<Notifications> wait_for_notifications(base::Duration timeout,
                                                       int64_t instance) override {
    return inner_->wait_for_notifications(timeout, instance);
  }
  absl::Status clean_up() override { return inner_->clean_up(); }
  absl::StatusOr<bool> release_space(bool all) override { return inner_->release_space(all); }
  absl::StatusOr<bool> scrub(std::string& warning) override { return inner_->scrub(warning); }
  absl::StatusOr<bool> truncate_wal() override { return inner_->truncate_wal(); }
  absl::Status erase_securely() override { return inner_->erase_securely(); }

 protected:
  std::unique_ptr<Session> inner_;
};

class ForwardingDatabase : public Database {
 public:
  explicit ForwardingDatabase(std::unique_ptr<Database> inner) : inner_(std::move(inner)) {}

  const Dialect& dialect() const override { return inner_->dialect(); }
  bool exclusive() const override { return inner_->exclusive(); }
  bool notifies() const override { return inner_->notifies(); }
  absl::StatusOr<std::unique_ptr<Session>> connect(const ConnectOptions& options) const override {
    return inner_->connect(options);
  }
  std::vector<std::string> servers() const override { return inner_->servers(); }
  bool has_several_primaries() const override { return inner_->has_several_primaries(); }
  absl::StatusOr<Contact> contact(const std::string& address) const override {
    return inner_->contact(address);
  }
  void use_server(const std::string& address) override { inner_->use_server(address); }
  void expect_growth(int64_t bytes) override { inner_->expect_growth(bytes); }
  bool out_of_space() const override { return inner_->out_of_space(); }
  void interrupt() override { inner_->interrupt(); }
  void close() override { inner_->close(); }

 protected:
  const std::unique_ptr<Database> inner_;
};

}  // namespace keelson::sql
