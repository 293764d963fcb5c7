#include "backends/state/store/auth/auth_guard.h"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>
#include <variant>

#include "api/base/bytes.h"
#include "api/model/auth.h"
#include "backends/contract/formats/auth_rows.h"

namespace keelson::store {
namespace {

// An announcement is an Alarm GET for the announcing member. Its header has this user, and the
// flag's value as the auth revision.
constexpr std::string_view kAnnouncer = "keelson --force-disable-auth";
constexpr base::Duration kAnnouncementInterval = std::chrono::seconds(1);
constexpr base::Duration kAnnouncementLifetime = std::chrono::seconds(3);
constexpr base::Duration kReconnectTimeout = std::chrono::seconds(10);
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
  // So a sole member has disabled auth, and an ignored value is in the log, before the first
  // client's request. A database that rejects writes does not keep the instance from starting.
  return has_outcome_ || !(disabling() || must_record_value());
}

void AuthGuard::on_change(const engine::AuthStatus& status) {
  log_due_ = log_due_ || status.enabled != status_.enabled;
  if (disabling() && (!status.enabled || status.revision != status_.revision))
    flag_ = Flag::kIgnored;
  status_ = status;
  log_due_ = log_due_ || disabling();
  // With unchecked writes all members apply anonymous requests, so a rolling upgrade keeps serving.
  deps_.authorizer.publish(status, status.enabled && !(disabling() && status.unchecked_writes));
}

void AuthGuard::on_applied(const model::Command& command, base::MonotonicTime now) {
  const auto* alarm = std::get_if<model::AlarmRequest>(&command.body);
  if (alarm == nullptr || command.caller.user != kAnnouncer) return;
  const uint64_t value = command.caller.auth_revision;
  if (disabling() && announced_ && value == env_.options.force_disable_auth) {
    last_announcement_[alarm->member] = now;
  } else if (flag_ == Flag::kIgnored && deps_.slot.applied().ignores_force_disable(value)) {
    // The announcer ran etcd or an older release when the value was recorded.
    record_again_ = value;
  }
}

void AuthGuard::log_state() {
  base::Logger& logger = env_.logger;
  if (!status_.enabled) {
    KEELSON_LOG(logger, kWarn, "disabled authentication", {"auth-revision", status_.revision});
  } else if (disabling()) {
    KEELSON_LOG(logger, kWarn, "disabling authentication because of --force-disable-auth",
                {"auth-revision", status_.revision},
                {"serving-anonymous-clients", status_.unchecked_writes});
  } else {
    KEELSON_LOG(logger, kInfo, "enabled authentication", {"auth-revision", status_.revision});
  }
}

void AuthGuard::log_ignored() {
  uint64_t next = status_.revision;
  while (status_.enabled && !matches(next)) next += kValueStep;
  const std::string action =
      status_.enabled ? "remove the flag; or, to disable authentication, restart all members with "
                        "--force-disable-auth=" +
                            std::to_string(next)
                      : "remove the flag; authentication is not enabled";
  KEELSON_LOG(env_.logger, kWarn, "ignoring --force-disable-auth from now on",
              {"value", env_.options.force_disable_auth}, {"auth-revision", status_.revision},
              {"action", action});
}

// The IDs of the members that are not known to run with the flag.
std::vector<std::string> AuthGuard::missing_members(base::MonotonicTime now) {
  const std::vector<model::Member> members = deps_.member.members(deps_.slot.applied());
  std::erase_if(last_announcement_,
                [now](const auto& each) { return now - each.second > kAnnouncementLifetime; });
  std::vector<std::string> missing;
  for (const model::Member& member : members) {
    if (member.id == deps_.member.id() || last_announcement_.contains(member.id)) continue;
    missing.push_back(base::hex_id(member.id.value()));
  }
  return missing;
}

// An announcement, or AuthDisable once no member's is missing.
model::Command AuthGuard::next_disabling_step(base::MonotonicTime now) {
  const std::vector<std::string> missing = missing_members(now);
  // A follower's member list can be out of date until its own announcement has come back.
  if (missing.empty() && (announced_ || deps_.log_state.leader().is_leader)) {
    return make_command(model::AuthRequest{model::AuthRequest::Kind::kDisable, {}},
                        deps_.authorizer.server_caller());
  }
  if (std::exchange(logged_missing_, missing) != missing) {
    KEELSON_LOG(env_.logger, kWarn, "waiting for all members to run with --force-disable-auth",
                {"missing-member-ids", missing});
  }
  return make_command(model::AlarmRequest{model::AlarmAction::kGet, deps_.member.id()},
                      {.user = kAnnouncer, .auth_revision = env_.options.force_disable_auth});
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
  if (!disabling() && !must_record_value() && record_again_ == 0) return;
  const base::MonotonicTime now = env_.clock.now();
  if (!deps_.log_state.leader().has_leader()) {
    // A database outage expires all heartbeats, also those of instances that still run.
    if (deps_.member.leaderless() && !logged_missing_.empty())
      next_proposal_ = now + kReconnectTimeout;
    return;
  }
  if (now < next_proposal_) return;
  next_proposal_ = now + kAnnouncementInterval;
  model::Command command;
  if (disabling()) {
    command = next_disabling_step(now);
  } else {
    command.body = model::AlarmRequest{model::AlarmAction::kGet, deps_.member.id()};
    command.caller = {
        .user = backends::kIgnoreForceDisableUser,
        .auth_revision = must_record_value() ? value : std::exchange(record_again_, 0)};
  }
  const bool announces = command.caller.user == kAnnouncer;
  // A later tick repeats what has failed.
  deps_.proposer.propose(std::move(command), [this, announces](const model::Reply& reply) {
    if (announces && reply.error == model::Error::kNone) announced_ = true;
    has_outcome_ = true;
  });
}

}  // namespace keelson::store
