// The result of a scan of the stored data. Not thread-safe.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "api/base/ids.h"
#include "backends/storage/crypt/keys/keys.h"

namespace keelson::crypt {

struct ValueCount {
  int64_t values = 0, bytes = 0;  // `bytes` is the plaintext size
  friend bool operator==(const ValueCount&, const ValueCount&) = default;
};
// Seed 0 counts the values that are stored in plaintext.
using CountsBySeed = absl::flat_hash_map<SeedId, ValueCount>;

enum class ScanDepth : uint8_t { kCheckpoint, kWithLog };

struct ScanResult {
  CountsBySeed by_seed;
  Revision revision = 0;           // the highest revision scanned
  int64_t exposed = 0;             // plaintext values that the rules say to encrypt
  absl::Status rejected;           // the first of those that would fail a startup
  std::set<std::string> occupied;  // prefixes of encrypting rules that have data
  std::set<std::string> unlisted;  // prefixes of encrypted data that no rule encrypts

  void reset();
  // `seed` encrypts the value or the log record; 0 means plaintext.
  void add_row(const Keys& keys, std::string_view key, SeedId seed, size_t bytes);
  void add_record(const Keys& keys, std::span<const std::string_view> commands, SeedId seed);
};

}  // namespace keelson::crypt
