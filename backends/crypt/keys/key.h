// A key-encryption key: it wraps seeds and nothing else, a few in its life.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "backends/crypt/config/configuration.h"
#include "backends/crypt/keys/keyring.h"

namespace keelson::crypt {

// A key as the instances that share a store describe it to each other. Reveals no secret.
struct ListedKey {
  std::string id, family, endpoint;  // Key::id(), reads() and endpoint()
  friend bool operator==(const ListedKey&, const ListedKey&) = default;
};

// The configuration that an instance has accepted.
struct InstanceKeys {
  std::string name;
  bool legacy = false;  // it runs a release that knows only legacy keyrings
  std::string intent;   // a digest of its prefixes and their first providers
  std::vector<ListedKey> keys;
  friend bool operator==(const InstanceKeys&, const InstanceKeys&) = default;
};

// Thread-safe.
class Key {
 public:
  virtual ~Key() = default;
  // Tells it from every other, also from one of the same name and another secret, and tells nothing
  // of the secret: aesgcm/key1/5d0c1a2b. In status, logs and tables.
  virtual std::string id() const = 0;
  // Whether a seed that a key of this id has wrapped is worth unwrap().
  virtual bool knows(std::string_view id) const = 0;
  // What it knows, as processes that share a store tell each other: an id, or what many ids begin
  // with and a `*`.
  virtual std::string reads() const { return id(); }
  // The socket of a KMS plugin. The same ID at another endpoint is another key.
  virtual std::string endpoint() const { return ""; }
  ListedKey listed() const { return {id(), reads(), endpoint()}; }
  // The copy is bound to `number`. Nothing is cached. "" or the error.
  virtual std::string wrap(SeedId number, const Secret& seed, WrappedCopy& out) = 0;
  virtual std::string unwrap(SeedId number, const WrappedCopy& wrapped, Secret& seed) = 0;
};

// The keys of each provider, indexed like Configuration::providers; none for identity.
using KeysOfProviders = std::vector<std::vector<std::shared_ptr<Key>>>;

// A configuration file with its keys.
struct KeyRing {
  Configuration configuration;
  KeysOfProviders keys;

  std::vector<Key*> all() const;
  std::vector<Key*> of(const Protection& protection) const;
  // nullptr: `identity` is first.
  Key* first(const Protection& protection) const;
  // Whether the file says what becomes of data that are encrypted under `prefix`. A catch-all entry
  // with nothing but `identity` does not: a misspelt resource name falls through to it.
  bool decides(std::string_view prefix) const;
  InstanceKeys summary() const;
};

// One of a provider aesgcm, aescbc or secretbox. AES-CBC, which shows no change of its bytes, has
// an HMAC-SHA256 behind it here.
std::shared_ptr<Key> make_local_key(ProviderKind kind, const Provider::Key& key);

}  // namespace keelson::crypt
