// The active keys: the DEK seed that encrypts each prefix, and all seeds needed for decryption.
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
#include "backends/storage/crypt/config/configuration.h"
#include "backends/storage/crypt/envelope/envelope.h"
#include "backends/storage/crypt/keys/key.h"

namespace keelson::crypt {

using DekSeeds = absl::flat_hash_map<SeedId, Secret>;

// Thread-safe, and immutable except for found_plaintext(). Use one Keys object for all values that
// are written together.
class Keys {
 public:
  // Neither encrypts nor decrypts anything.
  Keys() = default;
  // `rules` are those of `keyring`, or derived from `configured` for a legacy keyring.
  Keys(const ConfiguredKeys& configured, Keyring keyring, std::vector<WriteRule> rules,
       DekSeeds seeds, std::string postponed);

  const Keyring& keyring() const { return keyring_; }
  // The keyring without the seeds that no rule uses. It suffices for a file written with these
  // keys.
  Keyring portable_keyring() const;
  // Whether both have the same rules, and the rules never changed in between.
  bool same_rules(const Keys& other) const {
    return rules_digest_ == other.rules_digest_ && keyring_.epoch == other.keyring_.epoch;
  }
  // Whether re-encryption has finished, and whether erased copies have left the store's files.
  bool reencrypted() const;
  bool scrubbed() const { return keyring_.scrubbed >= keyring_.erased; }
  // Whether each configured prefix is written as configured: encrypted or in plaintext.
  bool writes_as_configured() const { return writes_as_configured_; }
  // Prefixes that stay encrypted although the configuration no longer lists them.
  const std::vector<std::string>& retained() const { return retained_; }
  // Empty if the keyring has no such seed.
  Secret secret(SeedId id) const;
  // The rule of the longest matching prefix. Without one, a Kubernetes object under another
  // --etcd-prefix follows the rule of its resource, unless the file lists its key. Else nullptr.
  const WriteRule* rule(std::string_view key) const;

  // An error if a stored plaintext value of `key` must not be served: its prefix has been encrypted
  // completely, and the file does not list `identity` for it. That is never so under another
  // --etcd-prefix, where earlier releases wrote plaintext.
  absl::Status check_plaintext(std::string_view key) const;
  // The same check for data that is being loaded. Plaintext that `identity` admits sets
  // found_plaintext(), and the key manager then schedules re-encryption.
  absl::Status admit_plaintext(std::string_view key) const;
  absl::Status admit_plaintext_command(std::string_view command) const;
  bool found_plaintext() const { return *found_plaintext_; }

  // Whether any new values are encrypted.
  bool encrypts() const { return !rules_digest_.empty(); }
  // Identifies which seed encrypts which prefix; "" if nothing is encrypted.
  const std::string& rules_digest() const { return rules_digest_; }
  // For the operator: why part of the configuration is not applied yet; "" if all of it is.
  const std::string& postponed() const { return postponed_; }
  // The seed for a new value of `key`; SeedId() means plaintext.
  SeedId seed_for(std::string_view key) const;
  // Whether the stored rules encrypt `key`, or the configuration lists a KEK for it.
  bool is_confidential(std::string_view key) const;
  // The seed for a log command. The whole command is encrypted if any of its keys requires it.
  SeedId seed_for_command(std::string_view command) const;

  bool writes_with(SeedId seed) const;

  // Appends the envelope to `out`. REQUIRES: seed_for() returned `seed`.
  void encrypt(SeedId seed, const DataContext& context, std::string_view plaintext,
               std::string& out) const;
  enum class [[nodiscard]] DecryptResult : uint8_t{
      kOk,
      kUnknownSeed,  // encrypted under a newer keyring, or by a different store
      kCorrupt,      // modified, or encrypted for a different context
  };
  DecryptResult decrypt(const DataContext& context, std::string_view envelope,
                        std::string& out) const;
  // Describes a failure of decrypt() for the operator. The caller adds the location.
  static std::string describe(DecryptResult result, std::string_view envelope);

 private:
  const WriteRule* rule_of_prefix(std::string_view key) const;
  const WriteRule* rule_under_other_root(std::string_view key) const;

  Keyring keyring_;
  std::vector<WriteRule> rules_;
  Configuration rule_index_;  // an index of rules_: one entry per rule, no providers
  Configuration configuration_;
  std::vector<std::string> retained_;
  bool writes_as_configured_ = true;
  std::string rules_digest_, postponed_;
  DekSeeds seeds_;
  std::shared_ptr<std::atomic<bool>> found_plaintext_ = std::make_shared<std::atomic<bool>>(false);
};

}  // namespace keelson::crypt
