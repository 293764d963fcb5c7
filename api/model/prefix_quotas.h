// Limits on the keys below a prefix, as the store enforces them and the reports show them.
// shim/quota implements them. Sizes are the bytes of live keys plus their values.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace keelson::model {

// How many bytes each key may grow while its prefix is full.
inline constexpr int64_t kQuotaHeadroom = 1 << 10;

// A put that a command may make, and what it would replace in this member's published state.
struct PlannedPut {
  std::string_view key, value;
  int64_t bytes = 0;
  int64_t old_bytes = 0;  // 0: it creates the key
};

// An absent limit does not apply.
struct QuotaLimits {
  std::optional<int64_t> bytes, keys;
  std::optional<double> writes_per_second, bytes_per_second = std::nullopt;
};

struct QuotaUsage {
  std::string prefix;  // printable, except from usage_of()
  QuotaLimits limits;
  int64_t bytes = 0, keys = 0;
  int64_t writes = 0;  // puts that the cluster has applied since this process started
  // The requests that this process has rejected, by limit.
  int64_t rejected_bytes = 0, rejected_keys = 0, rejected_rate = 0;
  bool rejecting = false;          // one of them in the last minute
  int64_t written_bytes = 0;       // of `writes`
  int64_t rejected_byte_rate = 0;  // the part of rejected_rate that exceeded bytes_per_second

  int64_t rejected() const { return rejected_bytes + rejected_keys + rejected_rate; }
  // The larger share of the limits on bytes and keys that is used; 1 at the limit.
  double fullness() const {
    const auto share = [](int64_t used, std::optional<int64_t> limit) {
      return limit ? static_cast<double>(used) / static_cast<double>(*limit) : 0;
    };
    return std::max(share(bytes, limits.bytes), share(keys, limits.keys));
  }
};

struct QuotaStatus {
  std::string file;   // "": quotas are off
  std::string error;  // why the file as it is now was rejected; the earlier limits apply
  size_t prefixes = 0;
  std::vector<QuotaUsage> usage;          // those that reject writes first, then the fullest
  std::vector<std::string> unused_rules;  // the prefixes and patterns that match no key
};

// Thread-safe; nothing blocks for longer than a short mutex.
class PrefixQuotas {
 public:
  // Counts an admitted write against the limits. Destroy it once the write is applied or has
  // failed, before the client learns that.
  class Reservation {
   public:
    virtual ~Reservation() = default;
  };

  virtual ~PrefixQuotas() = default;
  // Admits a lone put if its prefixes are so far from their limits that it needs neither the size
  // of what it replaces nor a reservation. Otherwise admit() decides.
  virtual bool try_admit(std::string_view key, int64_t bytes) = 0;
  // Admits all of `puts`, whose keys differ, or none. The result is null if no limit concerns
  // them. An error is worded for the client.
  virtual absl::StatusOr<std::unique_ptr<Reservation>> admit(std::span<const PlannedPut> puts) = 0;
  // Takes time in proportion to the number of prefixes.
  virtual QuotaStatus status(size_t max_prefixes) const = 0;
  // Of each prefix of the key that has a quota, even if it holds nothing yet.
  virtual std::vector<QuotaUsage> usage_of(std::string_view key) const = 0;
};

}  // namespace keelson::model
