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
#include "shim/quota/token_bucket.h"

namespace keelson::quota {

// Instead of model::kQuotaHeadroom, for what Kubernetes cannot do without. It deletes an object
// with finalizers by first making it larger, which must work even after other updates have used
// that up.
inline constexpr int64_t kLargeHeadroom = 32 << 10;
// Bounds on the keys of kube-apiserver that are exempt, since any client can choose such names.
inline constexpr int64_t kMaxExemptKeys = 256, kMaxExemptBytes = 4 << 10;
// Likewise on the bootstrap objects that may be created while a prefix is full, and what one counts
// at least. An upgrade may create an IPAddress for each of 10,000 Services, twice with IPv6.
inline constexpr int64_t kMaxBootstrapBytes = 16 << 20, kMinBootstrapObjectBytes = 512;

// What counts toward the rates of a prefix.
struct RateCost {
  int64_t puts = 0, bytes = 0;

  void add(const RateCost& more, int sign = 1) {
    puts += sign * more.puts;
    bytes += sign * more.bytes;
  }
};

// What one request adds to one prefix.
struct Charge {
  int64_t bytes = 0, keys = 0, puts = 0;
  RateCost cost;
  // Whether the limits apply: it creates a key, or grows one by more than its headroom.
  bool needs_keys = false, needs_bytes = false;
};

// As in model::QuotaUsage.
struct Counters {
  int64_t writes = 0, written_bytes = 0;
  int64_t rejected_bytes = 0, rejected_keys = 0, rejected_put_rate = 0, rejected_byte_rate = 0;

  void report(model::QuotaUsage& out) const;
};

class Account {
 public:
  // It also counts in `totals`, which outlives it.
  Account(const Limits& limits, Counters& totals)
      : max_bytes_(limits.bytes),
        max_keys_(limits.keys),
        totals_(totals),
        put_tokens_(limits.put_rate),
        byte_tokens_(limits.byte_rate) {}

  // What a put that costs so much here costs in the shorter prefixes of its key. Only small
  // ones are exempt from their byte rates, or a loop on one large Lease could fill the store.
  RateCost pass_on(RateCost cost) const {
    return {put_tokens_.rate().exempts ? 0 : cost.puts,
            byte_tokens_.rate().exempts && cost.bytes <= kMaxExemptBytes ? 0 : cost.bytes};
  }

  // A key that existed before the first apply().
  void count(std::string_view key, int64_t bytes) { resize(key, 0, bytes); }
  // A put or delete of the log. A size of 0 means that the key does not exist.
  void apply(std::string_view key, int64_t old_bytes, int64_t bytes, RateCost cost,
             base::MonotonicTime now);

  // The shortcut for one put. Such puts in flight take at most 1/64 of what is left, and that is
  // how much they can add beyond a limit.
  bool has_ample_room(int64_t bytes, RateCost cost, base::MonotonicTime now);
  void admit_unreserved(int64_t bytes, RateCost cost);

  void add(const model::PlannedPut& put, RateCost cost, Charge& charge) const;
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
  bool over_bytes() const { return bytes_ > max_bytes_.value_or(bytes_); }
  void track_headroom(std::string_view key, int64_t old_bytes, int64_t bytes);
  void prepay(RateCost cost);
  void increment(int64_t Counters::*counter, int64_t amount = 1);
  bool rejecting(base::MonotonicTime now) const;

  const std::optional<int64_t> max_bytes_, max_keys_;
  Counters& totals_;
  int64_t api_server_keys_ = 0;
  Charge pending_;
  // Since the prefix became full: the size from which each key has grown, by the key's hash, and
  // the bootstrap objects that were created.
  absl::flat_hash_map<size_t, int64_t> grown_from_;
  int64_t bootstrap_bytes_ = 0;
  int64_t bytes_ = 0, keys_ = 0;
  struct {
    int64_t bytes = 0, puts = 0;
  } unreserved_;  // an estimate: any applied put is taken for one of these
  TokenBucket put_tokens_, byte_tokens_;
  bool admitted_any_ = false;
  Counters counters_;
  std::optional<base::MonotonicTime> last_rejection_;
};

// A prefix as messages and reports show it: printable, and of bounded length.
std::string display_name(std::string_view prefix);

}  // namespace keelson::quota
