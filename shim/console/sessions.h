// Logins to the console. Unlike etcd's tokens, a session permits nothing on the client API, and
// this member creates it alone, so operators can see its status while the cluster has no leader.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "api/base/clock.h"
#include "api/base/mutex.h"
#include "api/model/auth.h"

namespace keelson::console {

// Thread-safe. Errors are Unauthenticated, or PermissionDenied for a user without the root role.
class Sessions {
 public:
  static constexpr std::string_view kTokenPrefix = "console-";
  static constexpr base::Duration kLifetime = std::chrono::hours(8);
  static constexpr size_t kMaxSessions = 1024;  // then the oldest one ends

  explicit Sessions(const base::Clock& clock) : clock_(clock) {}

  struct Login {
    std::string user;
    // The rules were up to date. Otherwise the cluster may have changed the password already.
    bool confirmed = false;
  };

  // Returns a new token. Runs bcrypt, so never call it on an I/O thread.
  absl::StatusOr<std::string> log_in(const model::AuthRules& rules, const Login& login,
                                     std::string_view password);
  // Returns the token's login, whose user must still have the same password and the root role.
  absl::StatusOr<Login> check(const model::AuthRules& rules, std::string_view token);
  void log_out(std::string_view token);

 private:
  struct Session {
    std::string token;
    Login login;
    std::string password_hash;
    base::MonotonicTime expires;
  };

  const base::Clock& clock_;
  base::Mutex mutex_;
  std::deque<Session> sessions_ ABSL_GUARDED_BY(mutex_);  // oldest first
};

// PermissionDenied with the message for a user who lacks the root role.
absl::Status root_role_required();

}  // namespace keelson::console
