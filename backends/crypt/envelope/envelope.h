// A sealed value, as it lies on a disk or in a table.
//
// A random seed protects many values; each has a key of its own, derived from the seed and 32
// random bytes (as KMS v2 of Kubernetes does it), so no key or nonce comes near a limit of use.
// What place the value has is authenticated with it: sealed bytes open nowhere else, nor under an
// older revision. Pure but for the random bytes; thread-safe.
//
//   1 byte    1, the format
//   8 bytes   the seed's number, big-endian
//   32 bytes  random: the key is HKDF-Expand(seed, these)
//   12 bytes  nonce
//   rest      AES-256-GCM: the text, 16 bytes of tag
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "api/base/strong_id.h"
#include "backends/crypt/keys/secret.h"

namespace keelson::crypt {

// Drawn at random with the seed; above 0, and positive as a signed number, as SQL has them.
using SeedId = base::StrongId<struct SeedIdTag, uint64_t>;

// Where a value lies.
struct Place {
  enum class Kind : uint8_t {
    kRow = 1,       // of the bucket `key`: `key`, its revision
    kLogEntry = 2,  // of the write-ahead log: index, term
    kBatch = 3,     // of the log in SQL: instance, counter
  };
  Kind kind = Kind::kRow;
  uint64_t first = 0, second = 0;  // main and sub revision, and so on
  std::string_view key = {};
};

inline constexpr size_t kEnvelopeBytes = 1 + 8 + 32 + 12 + 16;  // around the text

// Appends. `seed` has 32 bytes.
void seal(SeedId id, const Secret& seed, const Place& place, std::string_view plain,
          std::string& out);
// Which seed is needed; 0: these are no sealed bytes of this format.
SeedId seed_of(std::string_view sealed);
// Replaces `out`; false when the bytes were not sealed so, with this seed and for this place.
bool open(const Secret& seed, const Place& place, std::string_view sealed, std::string& out);

}  // namespace keelson::crypt
