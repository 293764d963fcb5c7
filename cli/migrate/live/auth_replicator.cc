#include "cli/migrate/live/auth_replicator.h"

#include <chrono>

namespace keelson::migrate::live {

namespace {

constexpr base::Duration kAuthPollInterval = std::chrono::seconds(1);
constexpr int kPausePerCopyTime = 4;

bool never_used(const AuthStatus& status) {
  return !status.enabled && status.revision <= 1;
}

// Makes `data` at least as new as `status`.
absl::Status refresh_auth(const ReadAuth& read, const AuthStatus& status, AuthData& data) {
  if (never_used(status)) data = {status, {}, {}};
  if (data.status == status) return absl::OkStatus();
  KEELSON_ASSIGN_OR_RETURN(data, read());
  // Enabling is the one change that keeps the revision.
  if (std::pair(data.status.revision, data.status.enabled) <
      std::pair(status.revision, status.enabled)) {
    return absl::UnavailableError("the snapshot came from a member that lags behind");
  }
  return absl::OkStatus();
}

// Fails if the destination would reject this process once it has `wanted`.
absl::Status check_access_remains(const AuthOptions& options, const AuthData& wanted) {
  if (!wanted.status.enabled) return absl::OkStatus();
  if (options.anonymous_at_destination) {
    return absl::FailedPreconditionError(
        "authentication is enabled at the source, and there are no credentials for the "
        "destination: pass --to-user, or --disable-auth to move to a server without access "
        "control");
  }
  if (options.destination_user.empty()) return absl::OkStatus();
  const auto user = wanted.users.find(options.destination_user);
  if (user != wanted.users.end() && user->second.roles.contains("root")) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the source's users replace the destination's, and --to-user is not one of them or lacks the "
      "root role; log in as a user of the source who has that role");
}

}  // namespace

absl::Status AuthReplicator::poll() {
  if (clock_.now() < next_poll_) return absl::OkStatus();
  KEELSON_RETURN_IF_ERROR(replicate(true));
  next_poll_ = clock_.now() + kAuthPollInterval;
  return absl::OkStatus();
}

absl::Status AuthReplicator::replicate(bool may_defer) {
  AuthStatus source, destination;
  KEELSON_RETURN_IF_ERROR(from_.auth_status(source));
  source_status_ = source;
  KEELSON_RETURN_IF_ERROR(to_.auth_status(destination));
  if (verified_ == std::pair(source, destination)) return absl::OkStatus();
  const bool enable = source.enabled && !options_.keep_disabled;
  if (enable && destination.revision == 0) {
    return absl::FailedPreconditionError(
        "authentication is enabled at the source, and the destination has no Auth service: upgrade "
        "it, or pass --disable-auth to move to a server without access control");
  }
  owns_enabled_state_ = owns_enabled_state_ || enable;
  if (destination.enabled && !owns_enabled_state_) {
    if (!std::exchange(noted_own_auth_, true)) {
      options_.note(
          "the destination has authentication enabled and keeps its own users and roles; its "
          "clients must log in");
    }
    return absl::OkStatus();
  }
  if (never_used(source) || destination.revision == 0) return absl::OkStatus();
  const base::MonotonicTime start = clock_.now();
  if (may_defer && start < next_copy_ && enable == destination.enabled) return absl::OkStatus();
  KEELSON_RETURN_IF_ERROR(copy(destination));
  next_copy_ = clock_.now() + (clock_.now() - start) * kPausePerCopyTime;
  return absl::OkStatus();
}

absl::Status AuthReplicator::copy(AuthStatus destination) {
  KEELSON_RETURN_IF_ERROR(refresh_auth(options_.read_source, source_status_, source_));
  KEELSON_RETURN_IF_ERROR(refresh_auth(options_.read_destination, destination, destination_));
  AuthData wanted = source_;
  if (options_.keep_disabled) wanted.status.enabled = false;
  owns_enabled_state_ = owns_enabled_state_ || wanted.status.enabled;
  KEELSON_RETURN_IF_ERROR(check_access_remains(options_, wanted));
  KEELSON_RETURN_IF_ERROR(apply(plan_auth_changes(destination_, wanted)));
  KEELSON_RETURN_IF_ERROR(to_.auth_status(destination));
  KEELSON_RETURN_IF_ERROR(refresh_auth(options_.read_destination, destination, destination_));
  if (!plan_auth_changes(destination_, wanted).empty()) {
    return absl::FailedPreconditionError(
        "the destination still differs from the source; stop other clients that change its users "
        "or roles, then repeat the command");
  }
  verified_.emplace(source_.status, destination_.status);
  return absl::OkStatus();
}

absl::Status AuthReplicator::apply(const std::vector<model::AuthChange>& plan) {
  bool updated = false;
  for (const model::AuthChange& change : plan) {
    KEELSON_RETURN_IF_ERROR(to_.change_auth(change));
    if (change.kind == model::AuthChange::Kind::kEnable) {
      options_.note(
          "enabled authentication at the destination, as at the source; until now it served all "
          "clients");
    } else if (change.kind == model::AuthChange::Kind::kDisable) {
      options_.note("disabled authentication at the destination, as at the source");
    } else {
      updated = true;
    }
  }
  if (updated) {
    options_.note("updated the destination's users and roles to the source's auth revision " +
                  std::to_string(source_.status.revision));
  }
  return absl::OkStatus();
}

}  // namespace keelson::migrate::live
