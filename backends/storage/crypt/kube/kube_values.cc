#include "backends/storage/crypt/kube/kube_values.h"

#include <algorithm>

#include "api/kubernetes/envelope.h"
#include "api/proto/kms.pb.h"
#include "backends/storage/crypt/envelope/ciphers.h"

namespace keelson::crypt {
namespace {

// Longer than any real name. A header with no colon within this length is malformed.
constexpr size_t kMaxNameBytes = 1024;

// Consumes `rest` up to and including the next colon.
bool take_name(std::string_view& rest, std::string& out) {
  const size_t colon = rest.substr(0, kMaxNameBytes + 1).find(':');
  if (colon == std::string_view::npos) return false;
  out = rest.substr(0, colon);
  rest.remove_prefix(colon + 1);
  return true;
}

// Returns "" if `bytes` is not a valid EncryptedObject.
std::string key_id_of(std::string_view bytes) {
  v2::EncryptedObject object;
  if (!object.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return "";
  return object.key_id().size() <= kMaxNameBytes ? object.key_id() : "";
}

bool decrypt_with(ProviderKind kind, const Secret& secret, std::string_view aad,
                  std::string_view body, std::string& out) {
  if (kind == ProviderKind::kAesGcm) return open_gcm(secret.view(), aad, body, out);
  if (kind == ProviderKind::kAesCbc) return decrypt_cbc(secret.view(), body, out);
  return kind == ProviderKind::kSecretbox && open_box(secret.view(), body, out);
}

struct UsedKey {
  ProviderKind kind;
  const Provider::Key* key;
  std::string prefix;  // of the values that it encrypts
};

// Tries the keys as kube-apiserver does. On success, `out` is the plaintext.
std::optional<UsedKey> find_used_key(const Configuration& configuration, std::string_view key,
                                     std::string_view value, std::string& out) {
  const PrefixEntry* entry = configuration.find(key);
  if (entry == nullptr) return std::nullopt;
  for (const size_t each : entry->providers) {
    const Provider& provider = configuration.providers[each];
    for (const Provider::Key& candidate : provider.keys) {
      const std::string prefix = std::string(kubernetes::kEncryptedPrefix) +
                                 std::string(name_of(provider.kind)) + ":v1:" + candidate.name +
                                 ":";
      if (value.starts_with(prefix) &&
          decrypt_with(provider.kind, candidate.secret, key, value.substr(prefix.size()), out))
        return UsedKey{provider.kind, &candidate, prefix};
    }
  }
  return std::nullopt;
}

}  // namespace

std::optional<KubeHeader> parse_kube_header(std::string_view value) {
  if (!value.starts_with(kubernetes::kEncryptedPrefix)) return std::nullopt;
  std::string_view rest = value.substr(kubernetes::kEncryptedPrefix.size());
  KubeHeader out;
  if (!take_name(rest, out.provider) || !take_name(rest, out.version) || !take_name(rest, out.key))
    return KubeHeader();
  if (out.provider == "kms" && out.version == "v2") out.key_id = key_id_of(rest);
  return out;
}

KubeDecryptResult decrypt_kube_value(const Configuration& configuration, std::string_view key,
                                     std::string_view value, KubeHeader& header, std::string& out) {
  out.clear();
  if (header.provider == name_of(ProviderKind::kKms)) return KubeDecryptResult::kNotTried;
  const std::optional<UsedKey> used = find_used_key(configuration, key, value, out);
  if (!used) return KubeDecryptResult::kFailed;
  header.key = used->key->name;
  return KubeDecryptResult::kDecrypted;
}

std::optional<std::string> encrypt_kube_value(const Configuration& configuration,
                                              std::string_view key, std::string_view earlier,
                                              std::string_view plaintext) {
  Wiped earlier_plaintext;
  const auto used = find_used_key(configuration, key, earlier, earlier_plaintext.text);
  if (!used) return std::nullopt;
  const std::string_view secret = used->key->secret.view();
  std::string out = used->prefix;
  if (used->kind == ProviderKind::kAesGcm) seal_gcm(secret, key, plaintext, out);
  if (used->kind == ProviderKind::kAesCbc) encrypt_cbc(secret, plaintext, out);
  if (used->kind == ProviderKind::kSecretbox) seal_box(secret, plaintext, out);
  return out;
}

bool accepts_plaintext(const Configuration& configuration, std::string_view key) {
  const PrefixEntry* entry = configuration.find(key);
  return entry == nullptr || std::ranges::any_of(entry->providers, [&](size_t each) {
           return configuration.providers[each].kind == ProviderKind::kIdentity;
         });
}

}  // namespace keelson::crypt
