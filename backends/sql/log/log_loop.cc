#include "backends/sql/log/log_loop.h"

#include <algorithm>
#include <utility>

#include "api/base/status.h"
#include "backends/sql/log/poll_interval.h"

namespace keelson::sql {

namespace {

constexpr base::Duration kTurnRetryInterval = std::chrono::milliseconds(100);
// From the start of one attempt to the next. Each connects to every server of the URL.
constexpr base::Duration kReconnectInterval = std::chrono::milliseconds(250);
// While the database takes no writes.
constexpr base::Duration kLeaseResetInterval = std::chrono::seconds(1);

}  // namespace

void LogLoop::start(std::unique_ptr<Session> session) {
  session_ = responses_.track(std::move(session));
  deps_.progress.set_connected(true);
  thread_ = env_.threads.start("sql-log", [this] { run(); });
}

void LogLoop::stop() {
  deps_.queue.request({.stop = true});
  thread_.reset();
}

void LogLoop::run() {
  while (true) {
    const ProposalQueue::Requests requests = deps_.queue.wait(time_until_poll());
    if (requests.stop) break;
    if (requests.reconnect) disconnect();
    verify_again_ = verify_again_ || requests.verify;
    const bool was_connected = session_ != nullptr;
    const base::MonotonicTime started = env_.clock.now();
    if (try_turn(requests.read)) continue;
    last_poll_.reset();
    // A broken connection is replaced at once, but proposals must not hurry further attempts.
    if (session_ != nullptr) {
      deps_.queue.sleep(kTurnRetryInterval);
    } else if (!was_connected) {
      deps_.queue.sleep(
          std::max(base::Duration(0), started + kReconnectInterval - env_.clock.now()));
    }
  }
  while (session_ != nullptr && try_turn(false) && !deps_.queue.empty()) {
  }
  // Only a running instance can tell rebuilt tables from a restore, so the next start would bump.
  if (session_ != nullptr && !env_.database.exclusive() && !deps_.progress.superseded())
    deps_.reader.verify_server(*session_).IgnoreError();
  disconnect();
}

void LogLoop::disconnect() {
  session_.reset();
  deps_.progress.set_connected(false);
}

base::Duration LogLoop::time_until_poll() const {
  if (!last_poll_) return base::Duration(0);
  const base::MonotonicTime now = env_.clock.now();
  const bool needs_polls = !env_.database.exclusive() && !env_.database.notifies();
  const base::Duration interval = needs_polls
                                      ? poll_interval(env_.options, deps_.registry.peers(now))
                                      : env_.options.poll_beside_notifications;
  return std::max(base::Duration(0), *last_poll_ + interval - now);
}

bool LogLoop::try_turn(bool read_now) {
  if (session_ == nullptr && !reconnect()) return false;
  const absl::Status status = take_turn(read_now);
  if (status.ok()) return !deps_.in_flight.batch && !deps_.progress.superseded();
  if (env_.database.exclusive()) {
    // After a failed write or sync, the contents of a local file are unknown.
    env_.fatal(status);
    return false;
  }
  const std::string text = base::error_text(status);
  if (losses_.is_due(text, env_.clock.now())) {
    KEELSON_LOG(env_.logger, kWarn, "lost the connection to the database", {"error", text});
  }
  disconnect();
  return false;
}

absl::Status LogLoop::connect() {
  KEELSON_ASSIGN_OR_RETURN(const Choice choice, deps_.survey.choose_server());
  deps_.guard.expect(choice);
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<Session> session, env_.database.connect({}));
  responses_.note_response();
  session_ = responses_.track(std::move(session));
  verified_ = false;
  return absl::OkStatus();
}

bool LogLoop::reconnect() {
  const absl::Status status = connect();
  if (status.ok()) return true;
  const std::string text = base::error_text(status);
  if (connect_errors_.is_due(text, env_.clock.now())) {
    KEELSON_LOG(env_.logger, kWarn, "cannot reach the database", {"error", text});
  }
  deps_.listener.report_unavailable();
  return false;
}

absl::Status LogLoop::take_turn(bool read_now) {
  Session& session = *session_;
  LogReader& reader = deps_.reader;
  const bool reconnected = !verified_;
  if (std::exchange(verify_again_, false) || reconnected || session.renew_if_expired() ||
      deps_.guard.recheck_due(env_.clock.now())) {
    KEELSON_RETURN_IF_ERROR(reader.verify_server(session));
    KEELSON_RETURN_IF_ERROR(reader.catch_up(session));
    verified_ = true;
  }
  if (reconnected) {
    KEELSON_LOG(env_.logger, kInfo, "reconnected to the database", {"seq", reader.position().seq});
    connect_errors_.end();
    losses_.end();
    deps_.progress.set_connected(true);
    report_available();
  }
  if (deps_.progress.superseded()) {
    deps_.listener.report_unavailable();
    return reader.catch_up(session);  // the choice depends on all that this server has
  }
  if (deps_.in_flight.batch) KEELSON_RETURN_IF_ERROR(deps_.writer.resolve(session));
  if (deps_.in_flight.batch) return absl::OkStatus();
  KEELSON_RETURN_IF_ERROR(reader.repair_cache(session));
  if (deps_.encryption.adopt()) report_available();
  deps_.listener.refuse_expired();
  KEELSON_RETURN_IF_ERROR(deps_.writer.append_next(session));
  if (read_now || time_until_poll() == base::Duration(0)) {
    last_poll_ = env_.clock.now();
    if (!env_.database.exclusive()) KEELSON_RETURN_IF_ERROR(reader.catch_up(session));
  }
  // The watchdog may have given up on a database that was only slow.
  if (!deps_.listener.available()) report_available();
  if (deps_.writer.take_no_writes() || !deps_.guard.append_error().ok()) on_no_writes();
  if (deps_.progress.read_only()) renew_session();
  return absl::OkStatus();
}

void LogLoop::on_no_writes() {
  const base::MonotonicTime now = env_.clock.now();
  // No lease may expire while none can be renewed.
  if (now >= next_lease_reset_) {
    next_lease_reset_ = now + kLeaseResetInterval;
    if (!env_.database.servers().empty()) deps_.progress.request_survey();
    report_available();
  }
  renew_session();
}

void LogLoop::renew_session() {
  if (std::unique_ptr<Session> fresh = renewal_.renew_if_due())
    session_ = responses_.track(std::move(fresh));
}

}  // namespace keelson::sql
