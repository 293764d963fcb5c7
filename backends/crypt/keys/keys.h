// The keys in force: which seed protects which values, and every seed that opens one.
//
// A snapshot of the keyring (keyring.h) with its seeds decrypted. reconcile.h creates it.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "backends/crypt/config/configuration.h"
#include "backends/crypt/envelope/envelope.h"
#include "backends/crypt/keys/key.h"

namespace keelson::crypt {

using OpenSeeds = absl::flat_hash_map<SeedId, Secret>;

// Thread-safe, and immutable except for found_plaintext(). Whoever writes several values that
// belong together holds on to one.
class Keys {
 public:
  // Encrypts nothing and opens nothing.
  Keys() = default;
  // `rules` are those of `keyring`, or derived from `ring` if that is a legacy keyring.
  Keys(const KeyRing& ring, SeedBook keyring, std::vector<WriteRule> rules, OpenSeeds seeds,
       std::string postponed);

  const SeedBook& keyring() const { return keyring_; }
  // The keyring without the seeds that no rule uses: what a file written with these keys needs.
  SeedBook portable_keyring() const;
  // Whether both write alike, and the rules were never different in between.
  bool same_rules(const Keys& other) const {
    return mark_ == other.mark_ && keyring_.epoch == other.keyring_.epoch;
  }
  // Whether re-encryption has finished, and whether erased copies have left the store's files.
  bool settled() const;
  bool scrubbed() const { return keyring_.scrubbed >= keyring_.erased; }
  // Whether each prefix of the file is written as the file says, encrypted or in plaintext.
  bool follow_file() const { return follow_file_; }
  // Prefixes that stay encrypted although the file no longer names them.
  const std::vector<std::string>& retained() const { return retained_; }
  // Empty if the keyring has no such seed.
  Secret secret(SeedId id) const;
  // nullptr if no prefix matches.
  const WriteRule* rule(std::string_view key) const;

  // An error if a stored plaintext value of `key` must not be served: its prefix has been encrypted
  // completely, and the file does not list `identity` for it.
  absl::Status check_plaintext(std::string_view key) const;
  // The same for data that are being loaded. What `identity` lets through sets found_plaintext(),
  // and the Keeper then has it encrypted.
  absl::Status admit_plaintext(std::string_view key) const;
  absl::Status admit_plain_command(std::string_view command) const;
  bool found_plaintext() const { return *found_plaintext_; }

  // Whether anything new is sealed.
  bool protect() const { return !mark_.empty(); }
  // Names what is sealed with which seed; "" where nothing is.
  const std::string& mark() const { return mark_; }
  // Whether anything can be opened.
  bool open_any() const { return !seeds_.empty(); }
  // Why the configuration's first keys do not write yet, a sentence; "" if they do.
  const std::string& postponed() const { return postponed_; }
  // The seed for a new value of `key`; SeedId(): it is written as it is.
  SeedId writer(std::string_view key) const;
  // The seed for a command of the log, which is protected as a whole when a key that it names is.
  SeedId writer_of_command(std::string_view command) const;

  bool writes_with(SeedId seed) const;

  // REQUIRES: writer() gave `seed`.
  void seal(SeedId seed, const Place& place, std::string_view plain, std::string& out) const;
  enum class Opened : uint8_t {
    kOpened,
    kUnknown,  // no seed of that number: the keys are newer, or another store's
    kDamaged,  // the bytes were changed, or belong to another place
  };
  Opened open(const Place& place, std::string_view sealed, std::string& out) const;
  // Why it was not opened, for the operator: the beginning of a sentence.
  static std::string why_not(Opened result, std::string_view sealed);

 private:
  SeedBook keyring_;
  std::vector<WriteRule> rules_;
  Configuration configuration_;  // an index of rules_: one protection for each, no providers
  Configuration file_;
  std::vector<std::string> retained_;
  bool follow_file_ = true;
  std::string mark_, postponed_;
  OpenSeeds seeds_;
  std::shared_ptr<std::atomic<bool>> found_plaintext_ = std::make_shared<std::atomic<bool>>(false);
};

}  // namespace keelson::crypt
