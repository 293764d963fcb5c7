#include "shim/auth/local_tokens.h"

#include <utility>

namespace keelson::auth {
namespace {

constexpr size_t kMaxLocalTokens = 100'000;
// etcd's Go client logs in twice before the first request of a stream.
constexpr int kMaxUnusedLogins = 2;

}  // namespace

bool LocalTokens::add(const std::string& token, Grant grant) {
  const base::MonotonicTime now = clock_.now();
  base::Lock lock(mutex_);
  if (tokens_.size() >= kMaxLocalTokens) make_room(now);
  if (grant.unconfirmed && ++unused_logins_[grant.connection] > kMaxUnusedLogins) {
    unused_logins_.erase(grant.connection);
    return false;
  }
  tokens_.emplace(token, Entry{std::move(grant), now});
  return true;
}

// Frees at least half, so that the cost per token is constant. Clients log in again.
void LocalTokens::make_room(base::MonotonicTime now) {
  absl::erase_if(tokens_, [&](const auto& each) { return now - each.second.last_use >= ttl_; });
  if (tokens_.size() > kMaxLocalTokens / 2) tokens_.clear();
  unused_logins_.clear();
}

std::optional<LocalTokens::Grant> LocalTokens::find(std::string_view token,
                                                    uint64_t auth_revision) {
  const base::MonotonicTime now = clock_.now();
  base::Lock lock(mutex_);
  const auto found = tokens_.find(absl::string_view(token.data(), token.size()));
  if (found == tokens_.end()) return std::nullopt;
  Entry& entry = found->second;
  if (entry.grant.auth_revision != auth_revision || now - entry.last_use >= ttl_) {
    tokens_.erase(found);
    return std::nullopt;
  }
  entry.last_use = now;
  unused_logins_.erase(entry.grant.connection);
  return entry.grant;
}

}  // namespace keelson::auth
