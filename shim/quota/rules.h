// Which prefixes of a key have a quota, and with which limits (docs/operating/quotas.md).
// Immutable once built, so any thread may use it.
#pragma once

#include <cstddef>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "api/model/prefix_quotas.h"

namespace keelson::quota {

// In a pattern: any one directory, and the one or two directories of a Kubernetes resource.
inline constexpr std::string_view kAnyDirectory = "*/", kAnyResource = "{resource}/";
inline constexpr double kUnlimited = std::numeric_limits<double>::infinity();

// An absent limit is left to less specific rules.
struct Rule {
  std::string pattern;
  std::optional<double> bytes, keys, writes_per_second, burst, bytes_per_second;
  size_t number = 0;  // its position in the file, from 1; set by Rules
};

// A limit on puts or bytes.
struct Rate {
  std::optional<double> per_second;
  double burst = 0;  // what may come at once
  // A rule calls it unlimited, so these writes do not count toward that rate of a shorter prefix.
  bool exempts = false;
  bool operator==(const Rate&) const = default;
};

struct Limits {
  std::optional<int64_t> bytes, keys;
  Rate put_rate, byte_rate;
};

class Rules {
 public:
  using Prefixes = absl::InlinedVector<std::string_view, 4>;

  // REQUIRES: the patterns differ, none is empty, and each wildcard is a whole directory.
  explicit Rules(std::vector<Rule> rules);

  // The distinct prefixes of `key` that a rule matches, the longest first. They point into the key.
  Prefixes prefixes_of(std::string_view key) const;
  // The positions in all() of the rules that match exactly `prefix`, the most specific first.
  absl::InlinedVector<size_t, 4> rules_of(std::string_view prefix) const;
  // Each limit is that of the first of those rules that sets it.
  Limits limits_of(std::string_view prefix) const;
  const std::vector<Rule>& all() const { return rules_; }

 private:
  std::vector<Rule> rules_;  // by their number of wildcards, then in the order given
  // Rules without wildcards are looked up, since there may be one for each of many tenants.
  absl::flat_hash_map<std::string, size_t> literals_;
  std::vector<size_t> literal_lengths_;
  std::vector<size_t> head_lengths_;  // of the other rules, before their first wildcard
};

}  // namespace keelson::quota
