// Values that kube-apiserver encrypted before storing them (k8s.io/apiserver, package value):
// `k8s:enc:<provider>:<version>:<key name>:<ciphertext>`. The store treats them as opaque; these
// functions only serve subcommands. Thread-safe, and pure except for random nonces.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "backends/storage/crypt/config/configuration.h"

namespace keelson::crypt {

// The names come from the value, so they may contain any bytes. Each ends at the first colon,
// although a real key name may contain colons.
struct KubeHeader {
  std::string provider, version;  // "aesgcm", "v1"; both "" if the header is malformed
  std::string key;                // the key name; for kms, the provider name
  std::string key_id;             // for kms v2, the ID of the plugin's KEK
  friend auto operator<=>(const KubeHeader&, const KubeHeader&) = default;
};

// Returns nullopt for a plaintext value.
std::optional<KubeHeader> parse_kube_header(std::string_view value);

enum class KubeDecryptResult : uint8_t {
  kDecrypted,
  kFailed,    // none of the resource's configured keys decrypts it
  kNotTried,  // the key is in a KMS
};

// Decrypts `value` as kube-apiserver would: it tries the providers of the key's resource in order,
// with the keys whose name matches the value. On success, `out` is the plaintext, which the caller
// wipes, and `header` has the full key name. REQUIRES: `header` is from parse_kube_header(value).
KubeDecryptResult decrypt_kube_value(const Configuration& configuration, std::string_view key,
                                     std::string_view value, KubeHeader& header, std::string& out);

// Encrypts `plaintext` with the provider and key that encrypted `earlier`, a value of the same key.
// Returns nullopt if the configuration does not decrypt that value.
std::optional<std::string> encrypt_kube_value(const Configuration& configuration,
                                              std::string_view key, std::string_view earlier,
                                              std::string_view plaintext);

// Whether kube-apiserver accepts a plaintext value of `key`. It does not if the resource has
// providers and `identity` is not among them.
bool accepts_plaintext(const Configuration& configuration, std::string_view key);

}  // namespace keelson::crypt
