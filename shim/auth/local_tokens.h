// Tokens for logins that cannot go through the log. Only this process knows them.
//
// Nothing revokes one. Instead it is valid only at the auth revision at which its password was
// checked, so it never reads anything that was written after that password was changed.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "api/base/clock.h"
#include "api/base/mutex.h"

namespace keelson::auth {

// Thread-safe.
class LocalTokens {
 public:
  struct Grant {
    std::string user;
    uint64_t auth_revision = 0;
    // The member had no leader, so the cluster may have changed the password already.
    bool unconfirmed = false;
    std::string connection = {};  // the client's address
    uint64_t outage = 0;          // of an unconfirmed grant: how many outages had ended before it
  };

  // A token expires after `ttl` without a use.
  LocalTokens(base::Duration ttl, const base::Clock& clock) : ttl_(ttl), clock_(clock) {}

  // False if the login should fail instead. That happens to every third unconfirmed one on a
  // connection that uses none of its tokens here. Such a client alternates between this member for
  // its logins and another for its requests, and a failure makes it log in there.
  bool add(const std::string& token, Grant grant);
  // Empty if the token is unknown, has expired, or is from another auth revision.
  std::optional<Grant> find(std::string_view token, uint64_t auth_revision);

 private:
  struct Entry {
    Grant grant;
    base::MonotonicTime last_use;
  };

  void make_room(base::MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const base::Duration ttl_;
  const base::Clock& clock_;
  base::Mutex mutex_;
  absl::flat_hash_map<std::string, Entry> tokens_ ABSL_GUARDED_BY(mutex_);
  // By connection: the unconfirmed logins since it last used one of its tokens.
  absl::flat_hash_map<std::string, int> unused_logins_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::auth
