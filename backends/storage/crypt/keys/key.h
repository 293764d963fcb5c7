// Key encryption keys (KEKs). A KEK encrypts only DEK seeds, a few in its lifetime.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "backends/storage/crypt/config/configuration.h"
#include "backends/storage/crypt/keys/keyring.h"

namespace keelson::crypt {

// A KEK as described to the other instances that share the store. Reveals no secret.
struct ListedKek {
  std::string id, family, endpoint;  // see the methods of Kek
  friend bool operator==(const ListedKek&, const ListedKek&) = default;
};

// The configuration that an instance has accepted.
struct InstanceKeys {
  std::string name;
  std::string intent;  // a digest of its prefixes and their first providers
  std::vector<ListedKek> keys;
  friend bool operator==(const InstanceKeys&, const InstanceKeys&) = default;
};

// Thread-safe.
class Kek {
 public:
  virtual ~Kek() = default;
  // Identifies the KEK in key status, logs and tables: aesgcm/key1/5d0c1a2b. KEKs with the same
  // name and different secrets have different IDs. The ID reveals nothing about the secret.
  virtual std::string id() const = 0;
  // Whether this KEK may be able to unwrap a seed that was wrapped under `id`.
  virtual bool matches(std::string_view id) const = 0;
  // The IDs that matches() accepts: one ID, or a prefix followed by `*`.
  virtual std::string family() const { return id(); }
  // The socket of a KMS plugin. The same ID at a different endpoint is a different KEK.
  virtual std::string endpoint() const { return ""; }
  ListedKek listed() const { return {id(), family(), endpoint()}; }
  // The copy is bound to `seed_id`. Nothing is cached. Errors are FailedPrecondition or DataLoss,
  // never Unavailable, which KeyManager reserves for failures of the keyring store.
  virtual absl::StatusOr<WrappedCopy> wrap(SeedId seed_id, const Secret& seed) = 0;
  virtual absl::StatusOr<Secret> unwrap(SeedId seed_id, const WrappedCopy& wrapped) = 0;

 protected:
  // The plaintext of a wrapped copy is the seed ID (8 bytes, big-endian), then the seed.
  static void pack_seed(SeedId seed_id, const Secret& seed, Wiped& out);
  // Empty if `plaintext` does not hold the seed with this ID.
  static Secret unpack_seed(SeedId seed_id, std::string_view plaintext);
};

// The KEKs of each provider, indexed like Configuration::providers; none for identity.
using KeksByProvider = std::vector<std::vector<std::shared_ptr<Kek>>>;

// A parsed configuration file and its KEKs.
struct ConfiguredKeys {
  Configuration configuration;
  KeksByProvider keys;

  std::vector<Kek*> all() const;
  std::vector<Kek*> keks_for(const PrefixEntry& entry) const;
  // nullptr if `identity` is the first provider.
  Kek* first(const PrefixEntry& entry) const;
  // Whether the configuration says how to store data that is encrypted under `prefix`. A catch-all
  // entry with only `identity` does not, because a misspelt resource name falls through to it.
  bool decides(std::string_view prefix) const;
  InstanceKeys summary() const;
};

// The KEK for a key of an aesgcm, aescbc or secretbox provider. AES-CBC is not authenticated, so an
// HMAC-SHA256 is appended to its output.
std::shared_ptr<Kek> make_local_kek(ProviderKind kind, const Provider::Key& key);

}  // namespace keelson::crypt
