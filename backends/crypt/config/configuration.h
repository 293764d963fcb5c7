// What is protected, and by which keys: Kubernetes' EncryptionConfiguration as Keelson reads it.
//
// The file is the one that kube-apiserver takes (apiserver.config.k8s.io/v1), with two additions
// for what no API server stores: beside `resources` an entry may have `prefixes`, which are keys'
// first bytes, or `all: true`. Every provider is a key-encryption key only: it wraps the seeds of
// which Keelson derives a key for each value. docs/operating/encryption.md is the operator's side.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "api/base/clock.h"
#include "api/base/file.h"
#include "backends/crypt/keys/secret.h"

namespace keelson::crypt {

enum class ProviderKind : uint8_t { kAesGcm, kAesCbc, kSecretbox, kKms, kIdentity };
std::string_view name_of(ProviderKind kind);  // as in the file

struct Provider {
  struct Key {
    std::string name;
    Secret secret;
  };

  ProviderKind kind = ProviderKind::kIdentity;
  std::vector<Key> keys;  // of aesgcm, aescbc and secretbox; the first one writes
  // Of kms.
  std::string name;
  std::string socket;  // a path, or @ and the name of an abstract socket
  base::Duration timeout = std::chrono::seconds(3);
};

// The providers of the values whose keys begin with `prefix`; "" is every key. All of them read, in
// this order, the first one writes.
struct Protection {
  std::string prefix;
  std::vector<size_t> providers;  // places in Configuration::providers
  // The place of the next shorter prefix of this one, or kNone.
  size_t shorter = kNone;
  static constexpr size_t kNone = SIZE_MAX;
};

struct Configuration {
  std::vector<Provider> providers;
  // Ascending by prefix, each prefix once. The longest that a key has counts.
  std::vector<Protection> protections;
  // `all: true`: the names of keys are protected in the log, too.
  bool all = false;

  // Adds, in order; a prefix that is there gets these providers behind its own.
  void protect(std::string_view prefix, const std::vector<size_t>& by);
  // nullptr: the key's values are written as they are.
  const Protection* of(std::string_view key) const;
};

// Reads YAML, or JSON. `storage_prefix` is --etcd-prefix of the API server, /registry. "" or a
// sentence with line, field and reason, which holds nothing of a secret. Any bytes are safe. The
// caller wipes `text`.
std::string read_configuration(std::string_view text, std::string_view storage_prefix,
                               Configuration& out);
// The text of its file, at most a megabyte. "" or why there is none.
std::string read_text(base::FileSystem& files, const std::string& path, Wiped& out);

}  // namespace keelson::crypt
