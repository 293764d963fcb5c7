// The envelope: the stored form of an encrypted value.
//
// As in Kubernetes' KMS v2, each value has its own data encryption key (DEK), derived from a shared
// DEK seed and 32 random bytes, so no key or nonce approaches its usage limit. The value's location
// is authenticated, so an envelope cannot be moved to another key or revision. Thread-safe, and
// pure except for the random bytes.
//
//   1 byte    format version, 1
//   8 bytes   seed ID, big-endian
//   32 bytes  random info; the DEK is HKDF-Expand(seed, info)
//   12 bytes  nonce
//   rest      AES-256-GCM ciphertext and 16-byte tag
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "api/base/strong_id.h"
#include "backends/storage/crypt/keys/secret.h"

namespace keelson::crypt {

// Chosen at random with the seed. Never 0, and positive as a signed integer, which SQL requires.
using SeedId = base::StrongId<struct SeedIdTag, uint64_t>;

// The location of a value, used as additional authenticated data.
struct DataContext {
  enum class Kind : uint8_t {
    kRow = 1,       // a row of the bucket `key`: main and sub revision, and the key
    kLogEntry = 2,  // a WAL entry: index and term
    kBatch = 3,     // a batch of the SQL log: instance and counter
  };
  Kind kind = Kind::kRow;
  uint64_t first = 0, second = 0;  // see Kind
  std::string_view key = {};
};

inline constexpr size_t kEnvelopeBytes = 1 + 8 + 32 + 12 + 16;  // overhead per value

// Appends the envelope to `out`. `seed` has 32 bytes.
void encrypt_envelope(SeedId id, const Secret& seed, const DataContext& context,
                      std::string_view plaintext, std::string& out);
// The seed that decrypts `envelope`; 0 if it is not in this format.
SeedId seed_of(std::string_view envelope);
// Replaces `out`. Returns false unless `envelope` is authentic for this seed and context.
bool decrypt_envelope(const Secret& seed, const DataContext& context, std::string_view envelope,
                      std::string& out);

}  // namespace keelson::crypt
