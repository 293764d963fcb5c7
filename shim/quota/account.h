// The usage of one prefix, and the decision whether a write fits within its limits.
//
// Usage follows the applied log, so it is the same on all members and includes what the others have
// admitted. Only this member's writes in flight are added to it. Not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "api/base/clock.h"
#include "api/model/prefix_quotas.h"
#include "shim/quota/rules.h"

namespace keelson::quota {

// How many bytes each key may grow while its prefix is full. Kubernetes deletes an object with
// finalizers by first making it larger, which must work even after other updates have used up the
// first figure.
inline constexpr int64_t kHeadroom = 1 << 10, kTerminatingHeadroom = 32 << 10;
// Bounds on the keys of kube-apiserver that are exempt, since any client can choose such names.
inline constexpr int64_t kMaxExemptKeys = 256, kMaxExemptBytes = 4 << 10;

// What one request adds to one prefix.
struct Charge {
  int64_t bytes = 0, keys = 0, puts = 0;
  bool beyond_headroom = false;  // it creates a key, or grows one by more than its headroom
};

class Account {
 public:
  explicit Account(const Limits& limits) : limits_(limits) {}

  // A key that existed before the first apply().
  void count(std::string_view key, int64_t bytes) { resize(key, 0, bytes); }
  // A put or delete of the log. A size of 0 means that the key does not exist.
  void apply(std::string_view key, int64_t old_bytes, int64_t bytes, base::MonotonicTime now);

  // The shortcut for one put. Such puts in flight take at most 1/64 of what is left, and that is
  // how much they can add beyond a limit.
  bool has_ample_room(int64_t bytes, base::MonotonicTime now);
  void admit_unreserved(int64_t bytes);

  void add(const model::PlannedPut& put, Charge& charge) const;
  // ResourceExhausted, with `prefix` in the message, if the charge exceeds a limit.
  absl::Status check(std::string_view prefix, const Charge& charge, base::MonotonicTime now);
  void reserve(const Charge& charge);
  void release(const Charge& charge);

  // Takes over what a count of the keys cannot restore, from the account that this one replaces.
  void inherit(Account& old);
  // Whether a new account would behave and report the same, apart from its counters.
  bool idle(base::MonotonicTime now);
  // Whether it has never had a key or admitted a put.
  bool unused() const { return keys_ == 0 && counters_.writes == 0 && !admitted_any_; }
  // Without the prefix.
  model::QuotaUsage usage(base::MonotonicTime now) const;

 private:
  void resize(std::string_view key, int64_t old_bytes, int64_t bytes);
  bool is_exempt(std::string_view key, int64_t bytes, bool creates) const;
  void refill(base::MonotonicTime now);
  double spendable_tokens(base::MonotonicTime now);
  void prepay(int64_t puts);
  bool rejecting(base::MonotonicTime now) const;

  const Limits limits_;
  int64_t api_server_keys_ = 0;
  Charge pending_;
  // The size from which each key has grown since the prefix became full, by the key's hash.
  absl::flat_hash_map<size_t, int64_t> grown_from_;
  // What every put writes shares one cache line, since it moves between cores.
  alignas(64) int64_t bytes_ = 0;
  int64_t keys_ = 0;
  struct {
    int64_t bytes = 0, puts = 0;
  } unreserved_;  // an estimate: any applied put is taken for one of these
  // A token bucket. Only an admission caps it at the burst, so that a member that applies minutes
  // of writes at once, after a restart or a pause, has the tokens of those minutes.
  double tokens_ = kUnlimited;
  base::MonotonicTime refilled_;
  int64_t prepaid_ = 0;  // pending puts whose tokens are taken, and which are not applied yet
  bool admitted_any_ = false;
  struct Counters {
    int64_t writes = 0, rejected_bytes = 0, rejected_keys = 0, rejected_rate = 0;
    std::optional<base::MonotonicTime> last_rejection;
  } counters_;
};

// A prefix as messages and reports show it: printable, and of bounded length.
std::string display_name(std::string_view prefix);

}  // namespace keelson::quota
