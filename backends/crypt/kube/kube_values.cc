#include "backends/crypt/kube/kube_values.h"

#include <algorithm>

#include "api/base/wire.h"
#include "backends/crypt/envelope/ciphers.h"

namespace keelson::crypt {
namespace {

constexpr std::string_view kFront = "k8s:enc:";
// Longer than any name: what has no colon so far is no value of kube-apiserver's.
constexpr size_t kLongestName = 1024;

// Takes the text before the next colon off `rest`.
bool take_name(std::string_view& rest, std::string& out) {
  const size_t colon = rest.substr(0, kLongestName + 1).find(':');
  if (colon == std::string_view::npos) return false;
  out = rest.substr(0, colon);
  rest.remove_prefix(colon + 1);
  return true;
}

// EncryptedObject.keyID.
std::string key_id_of(std::string_view object) {
  base::wire::Reader reader(object);
  std::string_view out;
  while (reader.next()) {
    if (reader.field() == 2) out = reader.bytes();
  }
  return reader.ok() && out.size() <= kLongestName ? std::string(out) : "";
}

bool open_with(ProviderKind kind, const Secret& secret, std::string_view place,
               std::string_view body, std::string& out) {
  if (kind == ProviderKind::kAesGcm) return open_gcm(secret.view(), place, body, out);
  if (kind == ProviderKind::kAesCbc) return open_cbc(secret.view(), body, out);
  return kind == ProviderKind::kSecretbox && open_box(secret.view(), body, out);
}

}  // namespace

std::optional<KubeSeal> kube_seal(std::string_view value) {
  if (!value.starts_with(kFront)) return std::nullopt;
  std::string_view rest = value.substr(kFront.size());
  KubeSeal out;
  if (!take_name(rest, out.provider) || !take_name(rest, out.version) || !take_name(rest, out.key))
    return KubeSeal();
  if (out.provider == "kms" && out.version == "v2") out.key_id = key_id_of(rest);
  return out;
}

KubeOpened open_kube_value(const Configuration& configuration, std::string_view key,
                           std::string_view value, KubeSeal& seal, std::string& out) {
  out.clear();
  if (seal.provider == name_of(ProviderKind::kKms)) return KubeOpened::kNotTried;
  const Protection* protection = configuration.of(key);
  if (protection == nullptr) return KubeOpened::kClosed;
  for (const size_t each : protection->providers) {
    const Provider& provider = configuration.providers[each];
    for (const Provider::Key& known : provider.keys) {
      const std::string prefix =
          std::string(kFront) + std::string(name_of(provider.kind)) + ":v1:" + known.name + ":";
      if (!value.starts_with(prefix) ||
          !open_with(provider.kind, known.secret, key, value.substr(prefix.size()), out))
        continue;
      seal.key = known.name;
      return KubeOpened::kOpened;
    }
  }
  return KubeOpened::kClosed;
}

bool reads_plain(const Configuration& configuration, std::string_view key) {
  const Protection* protection = configuration.of(key);
  return protection == nullptr || std::ranges::any_of(protection->providers, [&](size_t each) {
           return configuration.providers[each].kind == ProviderKind::kIdentity;
         });
}

}  // namespace keelson::crypt
