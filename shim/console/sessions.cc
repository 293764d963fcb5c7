#include "shim/console/sessions.h"

#include <openssl/crypto.h>
#include <openssl/rand.h>

#include <algorithm>
#include <array>
#include <optional>

#include "api/base/bytes.h"
#include "shim/auth/password.h"

namespace keelson::console {
namespace {

bool has_root_role(const model::UserInfo& user) {
  return std::ranges::find(user.roles, model::kRootRole) != user.roles.end();
}

bool same_token(std::string_view a, std::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

}  // namespace

absl::Status root_role_required() {
  return absl::PermissionDeniedError("the console requires a user with the root role");
}

absl::StatusOr<std::string> Sessions::log_in(const model::AuthRules& rules, const Login& login,
                                             std::string_view password) {
  const std::optional<model::UserInfo> info = rules.find_user(login.user);
  if (!info || info->no_password || !auth::password_matches(password, info->password_hash))
    return absl::UnauthenticatedError("invalid user name or password");
  if (!has_root_role(*info)) return root_role_required();
  std::array<char, 32> random{};
  if (RAND_bytes(reinterpret_cast<unsigned char*>(random.data()), random.size()) != 1)
    return absl::InternalError("OpenSSL's random number generator failed");
  std::string token = std::string(kTokenPrefix) + base::hex_bytes({random.data(), random.size()});
  base::Lock lock(mutex_);
  if (sessions_.size() == kMaxSessions) sessions_.pop_front();
  sessions_.push_back({token, login, info->password_hash, clock_.now() + kLifetime});
  return token;
}

absl::StatusOr<Sessions::Login> Sessions::check(const model::AuthRules& rules,
                                                std::string_view token) {
  base::Lock lock(mutex_);
  for (const Session& session : sessions_) {
    if (!same_token(session.token, token) || session.expires <= clock_.now()) continue;
    const std::optional<model::UserInfo> info = rules.find_user(session.login.user);
    if (!info || info->password_hash != session.password_hash) break;
    if (!has_root_role(*info)) return root_role_required();
    return session.login;
  }
  return absl::UnauthenticatedError("the session has ended; log in again");
}

void Sessions::log_out(std::string_view token) {
  base::Lock lock(mutex_);
  std::erase_if(sessions_, [&](const Session& each) { return same_token(each.token, token); });
}

}  // namespace keelson::console
