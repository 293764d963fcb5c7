#include "backends/sql/timed_database.h"

#include <utility>

namespace keelson::sql {

namespace {

struct TimingContext {
  std::unique_ptr<Database> database;
  TimingOptions options;
  const base::Clock& clock;
  base::Logger& logger;
};

class TimedSession final : public Session {
 public:
  TimedSession(const TimingContext& context, bool listen, std::unique_ptr<Session> inner)
      : context_(context),
        listen_(listen),
        inner_(std::move(inner)),
        renewed_at_(context.clock.now()) {}

  // The old connection is closed last, so that a database that refuses new ones causes no outage.
  bool renew_if_expired() override {
    const base::Duration lifetime = context_.options.max_lifetime;
    if (lifetime.count() <= 0 || context_.clock.now() - renewed_at_ < lifetime) return false;
    std::unique_ptr<Session> fresh;
    const SqlError error = context_.database->connect(listen_, fresh);
    renewed_at_ = context_.clock.now();
    if (!error.ok()) {
      KEELSON_LOG(context_.logger, kWarn,
                  "failed to replace an expired database connection; keeping it",
                  {"error", error.text});
      return false;
    }
    inner_ = std::move(fresh);
    return true;
  }

  SqlError execute(std::string_view text, std::span<const Param> params, RowFn row) override {
    return timed(text, [&] { return inner_->execute(text, params, row); });
  }
  SqlError begin(Isolation isolation) override {
    return timed("BEGIN", [&] { return inner_->begin(isolation); });
  }
  SqlError commit() override {
    return timed("COMMIT", [&] { return inner_->commit(); });
  }
  SqlError append(const Append& batch, Position& out) override {
    return timed("(append to the log)", [&] { return inner_->append(batch, out); });
  }
  SqlError block_appends() override {
    return timed("(lock the log)", [&] { return inner_->block_appends(); });
  }
  SqlError insert_rows(std::string_view table, std::span<const std::string_view> columns,
                       absl::FunctionRef<bool(std::span<Param> row)> next) override {
    return timed("(bulk insert)", [&] { return inner_->insert_rows(table, columns, next); });
  }
  SqlError lock(bool wait, bool& taken) override {
    return timed("(take the checkpoint lock)", [&] { return inner_->lock(wait, taken); });
  }
  SqlError size(int64_t& total, int64_t& in_use) override {
    return timed("(measure the tables)", [&] { return inner_->size(total, in_use); });
  }
  SqlError tidy() override {
    return timed("(clean up after log truncation)", [&] { return inner_->tidy(); });
  }
  SqlError give_back(bool all, bool& more) override {
    return timed("(release free pages)", [&] { return inner_->give_back(all, more); });
  }
  SqlError scrub(bool& more, std::string& left) override {
    return timed("(overwrite free pages)", [&] { return inner_->scrub(more, left); });
  }
  SqlError truncate_wal(bool& blocked) override {
    return timed("(truncate the WAL)", [&] { return inner_->truncate_wal(blocked); });
  }
  SqlError erase_securely() override { return inner_->erase_securely(); }
  SqlError has_table(std::string_view table, bool& out) override {
    return inner_->has_table(table, out);
  }
  SqlError has_table_anywhere(std::string_view table, bool& out) override {
    return inner_->has_table_anywhere(table, out);
  }
  SqlError has_keys(std::string_view table, bool& out) override {
    return inner_->has_keys(table, out);
  }
  SqlError announce(int64_t own) override { return inner_->announce(own); }
  SqlError wait_notified(base::Duration at_most, int64_t own, Notified& out) override {
    return inner_->wait_notified(at_most, own, out);
  }
  void rollback() override { inner_->rollback(); }

 private:
  SqlError timed(std::string_view statement, absl::FunctionRef<SqlError()> call) const {
    const base::MonotonicTime started = context_.clock.now();
    SqlError error = call();
    const base::Duration took = context_.clock.now() - started;
    const TimingOptions& options = context_.options;
    if (options.slow_threshold.count() <= 0 || took < options.slow_threshold) return error;
    if (took < options.warning_threshold) {
      KEELSON_LOG(context_.logger, kInfo, "Slow SQL", {"statement", statement}, {"took", took});
    } else {
      KEELSON_LOG(context_.logger, kWarn, "Slow SQL", {"statement", statement}, {"took", took});
    }
    return error;
  }

  const TimingContext& context_;
  const bool listen_;
  std::unique_ptr<Session> inner_;
  base::MonotonicTime renewed_at_;  // or last attempted
};

class TimedDatabase final : public Database {
 public:
  explicit TimedDatabase(TimingContext context) : context_(std::move(context)) {}

  SqlError connect(bool listen, std::unique_ptr<Session>& out) const override {
    SqlError error = inner().connect(listen, out);
    if (error.ok()) out = std::make_unique<TimedSession>(context_, listen, std::move(out));
    return error;
  }
  void interrupt() override { inner().interrupt(); }
  void sever() override { inner().sever(); }
  bool exclusive() const override { return inner().exclusive(); }
  bool notifies() const override { return inner().notifies(); }
  std::string expand(std::string_view text) const override { return inner().expand(text); }
  std::vector<std::string_view> before_schema() const override { return inner().before_schema(); }
  std::vector<std::string_view> after_schema() const override { return inner().after_schema(); }

 private:
  Database& inner() const { return *context_.database; }

  const TimingContext context_;
};

}  // namespace

std::unique_ptr<Database> with_timing(std::unique_ptr<Database> database, TimingOptions options,
                                      const base::Clock& clock, base::Logger& logger) {
  if (database->exclusive()) options.max_lifetime = {};
  if (options.slow_threshold.count() <= 0 && options.max_lifetime.count() <= 0) return database;
  return std::make_unique<TimedDatabase>(
      TimingContext{std::move(database), options, clock, logger});
}

}  // namespace keelson::sql
