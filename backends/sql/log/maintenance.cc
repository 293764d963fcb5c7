#include "backends/sql/log/maintenance.h"

#include <algorithm>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "api/base/status.h"
#include "backends/sql/tables/instance_table.h"

namespace keelson::sql {

namespace {

constexpr base::Duration kRoundInterval = std::chrono::milliseconds(200);
// An exclusive database has no other instance whose announcement must be noticed soon.
constexpr base::Duration kExclusiveRoundInterval = std::chrono::seconds(1);
constexpr base::Duration kMeasurementInterval = std::chrono::seconds(10);
// A failed write takes space until the database cleans up, which matters on a full disk.
constexpr base::Duration kDelayAfterFailure = std::chrono::seconds(5);

}  // namespace

Maintenance::Maintenance(const Environment& env, const Dependencies& deps)
    : env_(env),
      deps_(deps),
      heartbeat_(env, deps.progress, deps.queue, deps.registry),
      checkpointer_(env, {deps.progress, deps.queue, deps.encryption,
                          [this] { return heartbeat_.write_if_due(*session_); }}) {}

void Maintenance::start() {
  worker_.start();
  heartbeat_.start();
}

void Maintenance::serve(backends::LogListener& listener) {
  listener_ = &listener;
  worker_.wake();
}

void Maintenance::stop() {
  heartbeat_.stop();  // first, or it could write the row again
  const bool was_running = worker_.running();
  worker_.stop();
  if (was_running) remove_own_row();
  reclaimer_.fail(model::Error::kStopped);
}

void Maintenance::add_log_bytes(uint64_t bytes) {
  if (checkpointer_.add_log_bytes(bytes)) worker_.wake();
}

void Maintenance::reclaim(base::Done<model::Error> done) {
  reclaimer_.request(std::move(done));
  worker_.wake();
}

void Maintenance::remove_own_row() {
  if (deps_.registry.has_joined() && !has_connected_)
    session_ = env_.database.connect({}).value_or(nullptr);
  // If this fails, the row's heartbeat expires.
  if (session_ != nullptr) remove_instance(*session_, env_.instance).IgnoreError();
}

base::Duration Maintenance::run_round() {
  backends::LogListener* listener = listener_;
  const bool exclusive = env_.database.exclusive();
  if (!deps_.registry.has_joined()) return kRoundInterval;
  if (exclusive ? listener == nullptr : !deps_.progress.server().writable) return kRoundInterval;
  std::string_view task = "connect";
  const auto round = [&]() -> absl::StatusOr<base::Duration> {
    has_connected_ = true;
    const bool new_session = session_ == nullptr;
    if (new_session) {
      KEELSON_ASSIGN_OR_RETURN(session_, env_.database.connect({}));
    }
    if (new_session || session_->renew_if_expired())
      KEELSON_RETURN_IF_ERROR(session_->check_process(deps_.progress.server_process()));
    task = "heartbeat";
    KEELSON_RETURN_IF_ERROR(heartbeat_.write_if_due(*session_));
    return listener == nullptr ? kRoundInterval : maintain(*listener, task);
  };
  const absl::StatusOr<base::Duration> delay = round();
  if (!delay.ok()) on_error(task, delay.status());
  return delay.value_or(kRoundInterval);
}

absl::StatusOr<base::Duration> Maintenance::maintain(backends::LogListener& listener,
                                                     std::string_view& task) {
  const base::MonotonicTime now = env_.clock.now();
  heartbeat_.set_maintenance_busy(true);
  const absl::Cleanup idle = [this] { heartbeat_.set_maintenance_busy(false); };
  checkpointer_.measure_once(listener);
  if ((reclaimer_.needs_checkpoint() && !checkpointer_.backing_off(now)) ||
      checkpointer_.due(now) || deps_.reencryption.needs_checkpoint(now)) {
    task = "checkpoint";
    const absl::StatusOr<bool> saved = checkpointer_.save(*session_, listener);
    if (!saved.ok()) checkpointer_.back_off(now + kDelayAfterFailure);
    KEELSON_RETURN_IF_ERROR(saved.status());
    task = "log truncation";
    KEELSON_RETURN_IF_ERROR(checkpointer_.truncate(*session_, deps_.registry.lowest_seq()));
    if (*saved) reclaimer_.on_checkpoint();
  }
  task = "space reclamation";
  KEELSON_ASSIGN_OR_RETURN(const bool reclaiming, reclaimer_.step(*session_, now));
  task = "re-encryption";
  bool reencrypting = false;
  if (now >= next_reencryption_) {
    KEELSON_ASSIGN_OR_RETURN(reencrypting, deps_.reencryption.advance(*session_, now));
  }
  if (now >= next_measurement_) {
    next_measurement_ = now + kMeasurementInterval;
    reclaimer_.measure(*session_);
  }
  // Between the steps of a long job, writers get as much time as a step took.
  if (reclaiming || reencrypting) return std::min(env_.clock.now() - now, kRoundInterval);
  // Each of these jobs takes several rounds, and an operator waits for its end.
  const bool is_within_job = deps_.reencryption.under_way() || env_.database.out_of_space();
  return env_.database.exclusive() && !is_within_job ? kExclusiveRoundInterval : kRoundInterval;
}

void Maintenance::on_error(std::string_view task, const absl::Status& status) {
  const base::MonotonicTime now = env_.clock.now();
  const std::string text = base::error_text(status);
  deps_.reencryption.report_failure(task, status);
  if (failures_.is_due(text, now)) {
    KEELSON_LOG(env_.logger, kWarn, "database maintenance failed", {"what", task}, {"error", text});
  }
  const bool lost = status.code() == kConnectionLost, no_writes = status.code() == kNoWrites;
  reclaimer_.fail(no_writes ? model::Error::kNoSpace : model::Error::kTimeout);
  if (session_ == nullptr) return;
  session_->rollback();
  // The next connection may lead to a server that lacks the rows rewritten so far.
  if (lost) deps_.reencryption.restart();
  if (no_writes) {
    const base::MonotonicTime next_write = now + kDelayAfterFailure;
    heartbeat_.postpone(next_write);
    checkpointer_.back_off(next_write);
    next_reencryption_ = next_write;  // or its failures would postpone every checkpoint
  }
  // After a failed write or sync, the contents of a local file are unknown.
  if (lost && env_.database.exclusive()) return env_.fatal(status);
  // A session keeps the read-only setting that its role had when it began.
  if (lost || no_writes) session_.reset();
}

}  // namespace keelson::sql
