// The stored keyring: the wrapped DEK seeds, and the rules that say which seed encrypts which keys.
// Every instance writes by the stored rules; its configuration file only proposes changes to them
// (reconcile.h). docs/formats/data_directory.md describes the JSON. Plain values, pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "backends/storage/crypt/envelope/envelope.h"

namespace keelson::crypt {

// A DEK seed, encrypted by one KEK.
struct WrappedCopy {
  std::string key;  // Kek::id()
  std::string bytes;
  std::string endpoint = {};  // the KMS socket; "" for a local KEK, and in a legacy keyring
  friend bool operator==(const WrappedCopy&, const WrappedCopy&) = default;
};

struct WrappedSeed {
  SeedId id;
  std::vector<WrappedCopy> copies;  // never empty; the first belongs to the primary KEK
  int64_t created_ms = 0;           // since the Unix epoch

  const std::string& key() const { return copies.front().key; }
  friend bool operator==(const WrappedSeed&, const WrappedSeed&) = default;
};

// Applies to the keys whose longest matching prefix is `prefix`.
struct WriteRule {
  std::string prefix;
  SeedId seed;  // 0: plaintext
  // Every stored value has been encrypted, so plaintext found later was not written by Keelson.
  bool complete = false;
  friend bool operator==(const WriteRule&, const WriteRule&) = default;
};

// The value of Keyring::settled from a change of the rules until re-encryption has finished.
inline constexpr std::string_view kReencryptionPending = "pending";

struct Keyring {
  std::vector<WrappedSeed> seeds;
  // digest_rules() of the rules that all stored data follows; "" if nothing is encrypted.
  std::string settled;
  // Counts changes of the rules. 0: a legacy keyring, which has no rules and one copy per seed.
  uint64_t epoch = 0;
  std::vector<WriteRule> rules = {};  // ascending by prefix
  // How often copies were removed, and how many of those removals have reached all the store's
  // files.
  uint64_t erased = 0, scrubbed = 0;
  // Configuration::root, for readers that have only the keys. "" if there are no rules, or if a
  // release before 0.7.0 wrote the keyring.
  std::string root = {};
  friend bool operator==(const Keyring&, const Keyring&) = default;
};

// nullptr if no prefix matches. Linear; Keys has the index for the write path.
const WriteRule* find_rule(const std::vector<WriteRule>& rules, std::string_view key);
// A digest of the rules and their epoch; "" if they encrypt nothing.
std::string digest_rules(const std::vector<WriteRule>& rules, uint64_t epoch);
// Removes the seeds that none of `rules` uses. False if there were none.
bool drop_unused_seeds(const std::vector<WriteRule>& rules, Keyring& keyring);

// Returns JSON. Releases that know only legacy keyrings can read it, unless it is `shared` and has
// rules: they would ignore the rules while other instances rely on them.
std::string encode(const Keyring& keyring, bool shared = false);
// Returns false if `text` is not a valid keyring. Safe for arbitrary input.
bool decode(std::string_view text, Keyring& out);

}  // namespace keelson::crypt
