// Kubernetes' EncryptionConfiguration: which resources are encrypted, and with which providers.
//
// The format is kube-apiserver's (apiserver.config.k8s.io/v1), with two additions for other
// clients' data: besides `resources`, an entry may have key `prefixes` or `all: true`. Providers
// act only as key encryption keys (KEKs): they wrap the DEK seeds from which Keelson derives a key
// for each value. docs/operating/encryption.md is the operator's guide.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "api/base/clock.h"
#include "api/base/file.h"
#include "backends/storage/crypt/keys/secret.h"

namespace keelson::crypt {

enum class ProviderKind : uint8_t { kAesGcm, kAesCbc, kSecretbox, kKms, kIdentity };
std::string_view name_of(ProviderKind kind);  // as in the file

struct Provider {
  struct Key {
    std::string name;
    Secret secret;
  };

  ProviderKind kind = ProviderKind::kIdentity;
  std::vector<Key> keys;  // for aesgcm, aescbc and secretbox; the first one encrypts
  // For kms.
  std::string name;
  std::string socket;  // a path, or @ and the name of an abstract socket
  base::Duration timeout = std::chrono::seconds(3);
};

// The providers for the keys that start with `prefix`; "" matches every key. The first provider
// encrypts, and all can decrypt.
struct PrefixEntry {
  std::string prefix;
  std::vector<size_t> providers;  // indexes into Configuration::providers
  // The index of the entry with the longest proper prefix of this prefix, or kNone.
  size_t parent = kNone;
  static constexpr size_t kNone = SIZE_MAX;
};

struct Configuration {
  std::vector<Provider> providers;
  // Sorted by prefix, without duplicates. The longest matching prefix applies to a key.
  std::vector<PrefixEntry> prefixes;
  // `all: true`: key names are encrypted in the log too.
  bool all = false;
  std::string root;  // kubernetes::storage_root() of the prefixes that come from `resources`

  // Inserts `prefix` if it is new, and appends the providers at `indexes` to its list.
  void add_prefix(std::string_view prefix, const std::vector<size_t>& indexes);
  // The entry that applies to `key`; nullptr if there is none, which means plaintext.
  const PrefixEntry* find(std::string_view key) const;
  // Whether that entry has another provider than `identity`.
  bool lists_key_for(std::string_view key) const;
};

// Parses YAML or JSON. `storage_prefix` is the API server's --etcd-prefix, usually /registry. An
// error is InvalidArgument with the line, field and reason, and never contains a secret. Safe for
// arbitrary input. The caller wipes `text`.
absl::Status read_configuration(std::string_view text, std::string_view storage_prefix,
                                Configuration& out);
// Reads a configuration file of at most 1 MiB.
absl::Status read_configuration_file(base::FileSystem& files, const std::string& path, Wiped& out);

}  // namespace keelson::crypt
