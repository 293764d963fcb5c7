// The valid tokens that this process knows: simple tokens, or JWTs whose signature it has verified.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "api/base/clock.h"
#include "api/base/mutex.h"

namespace keelson::auth {

struct Claims {
  std::string user;
  uint64_t auth_revision = 0;  // of a JWT
  base::Duration expiry{0};    // by the clock that the table's owner passes as `now`
};

// Thread-safe. Each thread caches the entries that it has used, so a repeated lookup takes no lock.
class TokenTable {
 public:
  struct Entry {
    std::string token, user;
    uint64_t auth_revision = 0;
    std::atomic<base::Duration> expiry;  // any thread may extend it
    // Null once removed, which invalidates the entry in all threads' caches.
    std::atomic<const TokenTable*> table;
  };

  // Beyond `capacity` tokens, those closest to expiry are dropped.
  explicit TokenTable(size_t capacity = 100'000) : capacity_(capacity) {}
  ~TokenTable() { clear(); }

  // Null if the token is unknown or expired. Valid until this thread's next find() in any table.
  Entry* find(std::string_view token, base::Duration now);
  void add(std::string_view token, Claims claims, base::Duration now);
  // Of the entries that match, the token that expires last; "" if there is none. Scans them all.
  std::string longest_lived(absl::FunctionRef<bool(const Entry&)> matches);
  void remove_user(std::string_view user);
  void clear();

 private:
  void make_room(base::Duration now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void remove_if(absl::FunctionRef<bool(const Entry&)> matches)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const size_t capacity_;
  base::Mutex mutex_;
  // The keys point into the entries.
  absl::flat_hash_map<std::string_view, std::shared_ptr<Entry>> entries_ ABSL_GUARDED_BY(mutex_);
  size_t next_sweep_ ABSL_GUARDED_BY(mutex_) = 0;  // a size of entries_
};

}  // namespace keelson::auth
