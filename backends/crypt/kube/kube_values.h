// Values that kube-apiserver sealed itself, before any store got them (k8s.io/apiserver, package
// value): k8s:enc:, provider, version and key, each closed by a colon, then the provider's bytes.
// Whoever stores them need not know; this tells an operator what is there. Pure, thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "backends/crypt/config/configuration.h"

namespace keelson::crypt {

// By whom. Names are given as they stand in the value, so they may hold any bytes. One ends at its
// first colon, though that of a key may have more.
struct KubeSeal {
  std::string provider, version;  // "aesgcm", "v1"; both "" behind k8s:enc: that goes on otherwise
  std::string key;                // its name; of kms the plugin's
  std::string key_id;             // of kms v2: the plugin's own key
  friend auto operator<=>(const KubeSeal&, const KubeSeal&) = default;
};

// Nothing: the value is plain.
std::optional<KubeSeal> kube_seal(std::string_view value);

enum class KubeOpened : uint8_t {
  kOpened,
  kClosed,    // no key of the configuration opens it for this resource
  kNotTried,  // a plugin has the key
};

// Opens `value` of `key` as kube-apiserver does with this configuration: by the providers of the
// key's resource in their order, each by those of its keys that the value names. `out` gets the
// text, which the caller wipes, and `seal` the whole name of the key that opened it. REQUIRES:
// kube_seal() gave `seal`.
KubeOpened open_kube_value(const Configuration& configuration, std::string_view key,
                           std::string_view value, KubeSeal& seal, std::string& out);

// Whether kube-apiserver takes a plain value of `key` with this configuration: without identity
// among the providers of its resource that is an error.
bool reads_plain(const Configuration& configuration, std::string_view key);

}  // namespace keelson::crypt
