#include "backends/sql/driver/timed_database.h"

#include <utility>

#include "api/base/status.h"
#include "backends/sql/driver/forwarding.h"

namespace keelson::sql {

namespace {

struct TimingContext {
  const Database& database;
  TimingOptions options;
  const base::Clock& clock;
  base::Logger& logger;
};

// Logs the statement when it goes out of scope, if that took long.
class Timer {
 public:
  Timer(const TimingContext& context, std::string_view statement)
      : context_(context), statement_(statement), started_(context.clock.now()) {}
  ~Timer() {
    const base::Duration took = context_.clock.now() - started_;
    const TimingOptions& options = context_.options;
    if (options.slow_threshold.count() <= 0 || took < options.slow_threshold) return;
    if (took < options.warning_threshold) {
      KEELSON_LOG(context_.logger, kInfo, "Slow SQL", {"statement", statement_}, {"took", took});
    } else {
      KEELSON_LOG(context_.logger, kWarn, "Slow SQL", {"statement", statement_}, {"took", took});
    }
  }

 private:
  const TimingContext& context_;
  const std::string_view statement_;
  const base::MonotonicTime started_;
};

class TimedSession final : public ForwardingSession {
 public:
  TimedSession(const TimingContext& context, ConnectOptions options, std::unique_ptr<Session> inner)
      : ForwardingSession(context.database.dialect(), std::move(inner)),
        context_(context),
        options_(options),
        renewed_at_(context.clock.now()) {}

  // The old connection is closed last, so that a database that refuses new ones causes no outage.
  bool renew_if_expired() override {
    const base::Duration lifetime = context_.options.max_lifetime;
    if (lifetime.count() <= 0 || context_.clock.now() - renewed_at_ < lifetime) return false;
    absl::StatusOr<std::unique_ptr<Session>> fresh = context_.database.connect(options_);
    renewed_at_ = context_.clock.now();
    if (!fresh.ok()) {
      KEELSON_LOG(context_.logger, kWarn,
                  "failed to replace an expired database connection; keeping it",
                  {"error", base::error_text(fresh.status())});
      return false;
    }
    inner_ = *std::move(fresh);
    return true;
  }

  absl::StatusOr<int64_t> run(std::string_view sql, Params params, RowFn row) override {
    const Timer timer(context_, sql);
    return inner_->run(sql, params, row);
  }
  absl::Status begin(Isolation isolation) override {
    const Timer timer(context_, "BEGIN");
    return inner_->begin(isolation);
  }
  absl::Status commit() override {
    const Timer timer(context_, "COMMIT");
    return inner_->commit();
  }
  absl::StatusOr<Position> append(const Append& batch) override {
    const Timer timer(context_, "(append to the log)");
    return inner_->append(batch);
  }
  absl::Status block_appends() override {
    const Timer timer(context_, "(lock the log)");
    return inner_->block_appends();
  }
  absl::Status insert_rows(std::string_view table, std::span<const std::string_view> columns,
                           NextRowFn next) override {
    const Timer timer(context_, "(bulk insert)");
    return inner_->insert_rows(table, columns, next);
  }
  absl::StatusOr<bool> lock(bool wait) override {
    const Timer timer(context_, "(take the checkpoint lock)");
    return inner_->lock(wait);
  }
  absl::StatusOr<DatabaseSize> size() override {
    const Timer timer(context_, "(measure the tables)");
    return inner_->size();
  }
  absl::Status clean_up() override {
    const Timer timer(context_, "(clean up after log truncation)");
    return inner_->clean_up();
  }
  absl::StatusOr<bool> release_space(bool all) override {
    const Timer timer(context_, "(release free pages)");
    return inner_->release_space(all);
  }
  absl::StatusOr<bool> scrub(std::string& warning) override {
    const Timer timer(context_, "(overwrite free pages)");
    return inner_->scrub(warning);
  }
  absl::StatusOr<bool> truncate_wal() override {
    const Timer timer(context_, "(truncate the WAL)");
    return inner_->truncate_wal();
  }

 private:
  const TimingContext& context_;
  const ConnectOptions options_;
  base::MonotonicTime renewed_at_;  // or last attempted
};

class TimedDatabase final : public ForwardingDatabase {
 public:
  TimedDatabase(std::unique_ptr<Database> inner, TimingOptions options, const base::Clock& clock,
                base::Logger& logger)
      : ForwardingDatabase(std::move(inner)), context_{*inner_, options, clock, logger} {}

  absl::StatusOr<std::unique_ptr<Session>> connect(const ConnectOptions& options) const override {
    KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<Session> session, inner_->connect(options));
    return std::make_unique<TimedSession>(context_, options, std::move(session));
  }

 private:
  const TimingContext context_;
};

}  // namespace

std::unique_ptr<Database> with_timing(std::unique_ptr<Database> database, TimingOptions options,
                                      const base::Clock& clock, base::Logger& logger) {
  if (database->exclusive()) options.max_lifetime = {};
  if (options.slow_threshold.count() <= 0 && options.max_lifetime.count() <= 0) return database;
  return std::make_unique<TimedDatabase>(std::move(database), options, clock, logger);
}

}  // namespace keelson::sql
