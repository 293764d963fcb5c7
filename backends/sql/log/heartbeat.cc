#include "backends/sql/log/heartbeat.h"

#include <algorithm>
#include <string>
#include <vector>

#include "api/base/status.h"
#include "backends/sql/tables/instance_table.h"
#include "backends/sql/tables/server_record.h"

namespace keelson::sql {

namespace {

constexpr base::Duration kHeartbeatInterval = std::chrono::seconds(1);
// Most tasks end sooner, and are not worth another connection.
constexpr base::Duration kMaxHeartbeatDelay = std::chrono::seconds(2);
constexpr base::Duration kHeartbeatCheckInterval = std::chrono::milliseconds(250);
constexpr base::Duration kHeartbeatRetryDelay = std::chrono::seconds(2);
// No other instance waits for the heartbeats in an exclusive database, and each costs a sync.
constexpr base::Duration kExclusiveHeartbeatInterval = std::chrono::seconds(3);

absl::StatusOr<bool> has_row(Session& session, int64_t instance) {
  KEELSON_ASSIGN_OR_RETURN(const std::vector<InstanceRow> rows, read_instances(session));
  return std::ranges::find(rows, instance, &InstanceRow::id) != rows.end();
}

}  // namespace

void Heartbeat::start() {
  if (!env_.database.exclusive()) thread_ = env_.threads.start("sql-heartbeat", [this] { run(); });
}

void Heartbeat::stop() {
  waiter_.stop();
  thread_.reset();
}

absl::Status Heartbeat::write_if_due(Session& session) {
  const base::Lock lock(write_mutex_);
  const base::MonotonicTime now = env_.clock.now();
  if (now < next_due() && !registry_.has_unseen_announcement()) return absl::OkStatus();
  // Another process may have taken over, and be waiting for this instance as a witness.
  KEELSON_ASSIGN_OR_RETURN(const ServerRecord record, read_server_record(session));
  postpone(now + kHeartbeatInterval);
  if (record.takeover() != progress_.memory().takeover) {
    queue_.request({.verify = true});
    progress_.request_survey();
  }
  if (now < skips_until_) {
    KEELSON_ASSIGN_OR_RETURN(const bool is_registered, has_row(session, env_.instance));
    if (is_registered) return absl::OkStatus();
  }
  const bool was_alone = !registry_.shared();
  KEELSON_RETURN_IF_ERROR(
      registry_.heartbeat(session, progress_.position().seq, progress_.server_process()));
  if (env_.database.exclusive()) skips_until_ = now + kExclusiveHeartbeatInterval;
  // The log thread polls seldom while this instance is alone.
  if (was_alone && registry_.shared()) queue_.request({.read = true});
  return absl::OkStatus();
}

void Heartbeat::run() {
  while (waiter_.sleep(kHeartbeatCheckInterval)) {
    const absl::Status status = write_beside_maintenance();
    if (status.ok()) continue;
    session_.reset();
    const std::string text = base::error_text(status);
    if (failures_.is_due(text, env_.clock.now())) {
      KEELSON_LOG(env_.logger, kWarn, "cannot write a heartbeat while database maintenance is slow",
                  {"error", text});
    }
    waiter_.sleep(kHeartbeatRetryDelay);
  }
  session_.reset();
}

absl::Status Heartbeat::write_beside_maintenance() {
  const base::MonotonicTime now = env_.clock.now();
  // A database that responds to nobody needs no further connection.
  const bool takes_writes = progress_.server().writable && !progress_.is_silent(now);
  if (!maintenance_busy_ || !takes_writes) {
    session_.reset();
    return absl::OkStatus();
  }
  if (session_ == nullptr) {
    if (now - next_due() < kMaxHeartbeatDelay) return absl::OkStatus();
    KEELSON_ASSIGN_OR_RETURN(session_, env_.database.connect({}));
  }
  return write_if_due(*session_);
}

}  // namespace keelson::sql
