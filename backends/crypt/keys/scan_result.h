// What a scan of the stored data found. One thread.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "api/base/ids.h"
#include "backends/crypt/keys/keys.h"

namespace keelson::crypt {

struct Sealed {
  int64_t values = 0, bytes = 0;  // of the plain text
  friend bool operator==(const Sealed&, const Sealed&) = default;
};
// The seed 0 stands for those that are written as they are.
using SealedBySeed = absl::flat_hash_map<SeedId, Sealed>;

enum class ScanDepth : uint8_t { kCheckpoint, kWithLog };

struct Tally {
  SealedBySeed by_seed;
  Revision revision = 0;           // the last one among them
  int64_t exposed = 0;             // plaintext values that the rules say to encrypt
  absl::Status rejected;           // for the first of those that a start would refuse
  std::set<std::string> occupied;  // prefixes of encrypting rules that have data
  std::set<std::string> unlisted;  // prefixes of encrypted data that no rule encrypts

  // `seed` is what the value or the log record is encrypted with; 0 for plaintext.
  void add_row(const Keys& keys, std::string_view key, SeedId seed, size_t bytes);
  void add_record(const Keys& keys, std::span<const std::string_view> commands, SeedId seed);
};

}  // namespace keelson::crypt
