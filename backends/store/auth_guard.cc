#include "backends/store/auth_guard.h"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>
#include <variant>

#include "api/base/bytes.h"

namespace keelson::store {
namespace {

// An announcement is an Alarm GET for the announcing member, with this user in its header.
constexpr std::string_view kAnnouncer = "keelson --force-disable-auth";
constexpr base::Duration kAnnouncementInterval = std::chrono::seconds(1);
constexpr base::Duration kAnnouncementLifetime = std::chrono::seconds(3);
constexpr base::Duration kReconnectTimeout = std::chrono::seconds(10);

}  // namespace

AuthGuard::AuthGuard(Common& common, Propose propose)
    : common_(common), propose_(std::move(propose)) {}

ProposeAsLeader AuthGuard::as_root(ProposeAsLeader propose) {
  return [this, inner = std::move(propose)](model::Command command, Term term,
                                            base::Done<model::Reply> done) {
    if (const uint64_t revision = enabled_revision_; revision != 0) {
      command.caller = {.user = model::kRootUser, .auth_revision = revision};
    }
    inner(std::move(command), term, std::move(done));
  };
}

bool AuthGuard::disabling() const {
  return status_.enabled && status_.revision == common_.options.force_disable_auth;
}

void AuthGuard::on_change(const engine::AuthStatus& status) {
  log_due_ = log_due_ || status.enabled != status_.enabled;
  status_ = status;
  enabled_revision_ = status.enabled ? status.revision : 0;
  log_due_ = log_due_ || disabling();
  common_.auth_revision = status.revision;
  common_.unchecked_writes = status.unchecked_writes;
  // With unchecked writes all members apply anonymous requests, so a rolling upgrade keeps serving.
  common_.auth_required = status.enabled && !(disabling() && status.unchecked_writes);
}

void AuthGuard::on_applied(const model::Command& command, base::MonotonicTime now) {
  const auto* alarm = std::get_if<model::AlarmRequest>(&command.body);
  if (alarm == nullptr || !announced_ || !disabling()) return;
  if (command.caller.user == kAnnouncer && command.caller.auth_revision == status_.revision) {
    last_announcement_[alarm->member] = now;
  }
}

void AuthGuard::log_state() {
  base::Logger& logger = common_.parts.logger;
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

// The IDs of the members that are not known to run with the flag.
std::vector<std::string> AuthGuard::missing_members(base::MonotonicTime now) {
  const std::vector<model::Member> members =
      common_.leaderless ? common_.parts.log.live_members() : common_.slot.writer().members();
  std::erase_if(last_announcement_,
                [now](const auto& each) { return now - each.second > kAnnouncementLifetime; });
  std::vector<std::string> missing;
  for (const model::Member& member : members) {
    if (member.id == common_.self() || last_announcement_.contains(member.id)) continue;
    missing.push_back(base::hex_id(member.id.value()));
  }
  return missing;
}

void AuthGuard::tick() {
  if (std::exchange(log_due_, false)) log_state();
  if (!disabling()) return;
  const base::MonotonicTime now = common_.parts.clock.now();
  if (common_.leader == 0) {
    // A database outage expires all heartbeats, also those of instances that still run.
    if (common_.leaderless && !logged_missing_.empty()) next_proposal_ = now + kReconnectTimeout;
    return;
  }
  if (now < next_proposal_) return;
  next_proposal_ = now + kAnnouncementInterval;
  const std::vector<std::string> missing = missing_members(now);
  model::Command command;
  // A follower's member list can be out of date until its own announcement has come back.
  if (missing.empty() && (announced_ || common_.leads)) {
    command.body = model::AuthRequest{model::AuthRequest::Kind::kDisable, {}};
    command.caller = {.user = model::kRootUser, .auth_revision = status_.revision};
    return propose_(std::move(command), [](const model::Reply&) {});  // retried by a later tick
  }
  if (std::exchange(logged_missing_, missing) != missing) {
    KEELSON_LOG(common_.parts.logger, kWarn,
                "waiting for all members to run with --force-disable-auth",
                {"missing-member-ids", missing});
  }
  command.body = model::AlarmRequest{model::AlarmAction::kGet, common_.self()};
  command.caller = {.user = kAnnouncer, .auth_revision = status_.revision};
  propose_(std::move(command), [this](const model::Reply& reply) {
    if (reply.error == model::Error::kNone) announced_ = true;
  });
}

}  // namespace keelson::store
