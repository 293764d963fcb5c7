#include "backends/state/store/auth/auth_guard.h"

#include <chrono>
#include <string>
#include <utility>

#include "api/model/auth.h"
#include "backends/contract/formats/auth_rows.h"

namespace keelson::store {
namespace {

constexpr base::Duration kFlagRetryInterval = std::chrono::seconds(1);
// The auth revision plus a multiple of this matches too, for when the store ignores the former.
constexpr uint64_t kValueStep = 1'000'000'000;

}  // namespace

// The write carried the auth revision of a member that lagged. Its token was valid after every
// change that was acknowledged before the write began, so no later change needs to fail it.
base::Done<model::Reply> AuthGuard::retry_with_token(model::Command command,
                                                     base::Done<model::Reply> done) {
  return [this, command = std::move(command), done = std::move(done)](const model::Reply&) mutable {
    if (!env_.options.simple_tokens->is_valid(command.caller.simple_token))
      return std::move(done)(model::Reply::failed(model::Error::kInvalidAuthToken));
    command.caller.auth_revision = model::kAnyAuthRevision;
    deps_.proposer.propose(std::move(command), std::move(done));
  };
}

bool AuthGuard::matches(uint64_t value) const {
  return status_.enabled && value >= status_.revision &&
         (value - status_.revision) % kValueStep == 0 &&
         !deps_.slot.applied().ignores_force_disable(value);
}

// The auth revision only grows, so a value below it cannot match any more.
bool AuthGuard::must_record_value() const {
  const uint64_t value = env_.options.force_disable_auth;
  return flag_ == Flag::kIgnored && value != 0 && value >= status_.revision &&
         !deps_.slot.applied().ignores_force_disable(value);
}

bool AuthGuard::on_caught_up() {
  const uint64_t value = env_.options.force_disable_auth;
  if (flag_ == Flag::kUndecided) {
    flag_ = value != 0 && matches(value) ? Flag::kArmed : Flag::kIgnored;
    if (value == 0) return true;
    if (!disabling()) log_ignored();
    on_change(status_);
    tick();
  }
  // So auth is disabled, or an ignored value is in the log, before the first client's request.
  // A database that rejects writes does not keep the instance from starting.
  return has_outcome_ || !(disabling() || must_record_value());
}

void AuthGuard::on_change(const engine::AuthStatus& status) {
  log_due_ = log_due_ || status.enabled != status_.enabled;
  if (disabling() && (!status.enabled || status.revision != status_.revision))
    flag_ = Flag::kIgnored;
  status_ = status;
  log_due_ = log_due_ || disabling();
  deps_.authorizer.publish(status);
}

void AuthGuard::log_state() {
  base::Logger& logger = env_.logger;
  if (!status_.enabled) {
    KEELSON_LOG(logger, kWarn, "disabled authentication", {"auth-revision", status_.revision});
  } else if (disabling()) {
    KEELSON_LOG(logger, kWarn, "disabling authentication because of --force-disable-auth",
                {"auth-revision", status_.revision});
  } else {
    KEELSON_LOG(logger, kInfo, "enabled authentication", {"auth-revision", status_.revision});
  }
}

void AuthGuard::log_ignored() {
  uint64_t next = status_.revision;
  while (status_.enabled && !matches(next)) next += kValueStep;
  const std::string action =
      status_.enabled ? "remove the flag; or, to disable authentication, restart one member with "
                        "--force-disable-auth=" +
                            std::to_string(next)
                      : "remove the flag; authentication is not enabled";
  KEELSON_LOG(env_.logger, kWarn, "ignoring --force-disable-auth from now on",
              {"value", env_.options.force_disable_auth}, {"auth-revision", status_.revision},
              {"action", action});
}

// The entry that disables auth, or the one that records the flag's value as ignored.
model::Command AuthGuard::flag_command() const {
  if (disabling()) {
    return make_command(model::AuthRequest{model::AuthRequest::Kind::kDisable, {}},
                        deps_.authorizer.server_caller());
  }
  return make_command(model::AlarmRequest{model::AlarmAction::kGet, deps_.member.id()},
                      {.user = backends::kIgnoreForceDisableUser,
                       .auth_revision = env_.options.force_disable_auth});
}

void AuthGuard::tick() {
  const uint64_t value = env_.options.force_disable_auth;
  // Another member has seen the value not match, and its entry came after this member's start.
  if (disabling() && !matches(value)) {
    flag_ = Flag::kIgnored;
    on_change(status_);
    log_ignored();
  }
  if (std::exchange(log_due_, false)) log_state();
  if (!disabling() && !must_record_value()) return;
  if (!deps_.log_state.leader().has_leader()) return;
  const base::MonotonicTime now = env_.clock.now();
  if (now < next_proposal_) return;
  next_proposal_ = now + kFlagRetryInterval;
  // A later tick repeats what has failed.
  deps_.proposer.propose(flag_command(), [this](const model::Reply&) { has_outcome_ = true; });
}

}  // namespace keelson::store
