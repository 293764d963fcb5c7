// Keeps the destination's users, roles and enabled state equal to the source's.
//
// They cannot be watched, and no RPC but Snapshot returns password hashes. So this polls AuthStatus
// on both servers, reads a snapshot of one whose status has changed, and applies the difference.
// Auth revisions are never compared between the servers: the same state can have different ones.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/base/clock.h"
#include "cli/migrate/live/auth_plan.h"
#include "cli/migrate/live/origin.h"

namespace keelson::migrate::live {

using ReadAuth = std::function<absl::StatusOr<AuthData>()>;

struct AuthOptions {
  // Each downloads a snapshot. Not called for a server that has never had a user or role.
  ReadAuth read_source = nullptr, read_destination = nullptr;
  bool keep_disabled = false;                              // never enable auth at the destination
  std::string destination_user = {};                       // that this process logs in as, if known
  bool anonymous_at_destination = false;                   // no password, token or certificate
  std::function<void(const std::string&)> note = nullptr;  // informs the operator; required
};

// One thread; calls block. After an error for which is_transient() holds, call again.
class AuthReplicator {
 public:
  AuthReplicator(AuthOptions options, Origin& from, EtcdClient& to, const base::Clock& clock)
      : options_(std::move(options)), from_(from), to_(to), clock_(clock) {}

  // Replicates every change that the source committed before the call, and verifies the result.
  absl::Status synchronize() { return replicate(false); }
  // The same about once a second. Snapshots delay the replay of keys, so they get at most a fifth
  // of the time, unless the destination is unprotected.
  absl::Status poll();
  // The source's status at the last call.
  AuthStatus source_status() const { return source_status_; }

 private:
  absl::Status replicate(bool may_defer);
  absl::Status copy(AuthStatus destination);
  absl::Status apply(const std::vector<model::AuthChange>& plan);

  const AuthOptions options_;
  Origin& from_;
  EtcdClient& to_;
  const base::Clock& clock_;
  AuthStatus source_status_;
  AuthData source_, destination_;                              // as last read
  std::optional<std::pair<AuthStatus, AuthStatus>> verified_;  // source and destination
  bool owns_enabled_state_ = false;  // this run has required auth at the destination
  bool noted_own_auth_ = false;
  base::MonotonicTime next_poll_, next_copy_;
};

}  // namespace keelson::migrate::live
