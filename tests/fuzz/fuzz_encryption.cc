// Parses arbitrary bytes as an EncryptionConfiguration, a keyring, or a value that kube-apiserver
// encrypted, or the name of a resource; the first byte selects which. A configuration error must
// not reveal a secret.
#include <cstdint>
#include <string>
#include <string_view>

#include "api/base/check.h"
#include "api/base/status.h"
#include "api/kubernetes/keys.h"
#include "backends/storage/crypt/config/configuration.h"
#include "backends/storage/crypt/config/resources.h"
#include "backends/storage/crypt/keys/keyring_store.h"
#include "backends/storage/crypt/kube/kube_values.h"

using namespace keelson::crypt;

namespace {

constexpr std::string_view kKey = "/registry/secrets/a";
// The secrets of the seeds' configurations begin so.
constexpr std::string_view kSecret = "MDEyMzQ1Njc4OWFi";

// Elsewhere it is the name of a resource or a field, which an error may show.
bool stands_for_secrets_only(std::string_view text) {
  for (size_t at = text.find(kSecret); at != text.npos; at = text.find(kSecret, at + 1)) {
    const std::string_view before = text.substr(0, at);
    if (!before.ends_with("secret: ") && !before.ends_with("secret\":\"")) return false;
  }
  return true;
}

void configuration(std::string_view text) {
  Configuration out;
  const std::string error = keelson::base::error_text(read_configuration(text, "/registry", out));
  if (error.find(kSecret) != error.npos && stands_for_secrets_only(text)) __builtin_trap();
  if (!error.empty()) return;
  for (const PrefixEntry& entry : out.prefixes) {
    if (entry.providers.empty()) __builtin_trap();
    (void)out.find(entry.prefix);
  }
}

// What is taken is written again as something that is taken, and equal.
void keyring(std::string_view text) {
  Keyring first, second;
  if (!decode(text, first)) return;
  if (!decode(encode(first), second) || !(first == second)) __builtin_trap();
}

void value(std::string_view bytes) {
  static const Configuration keys = [] {
    Configuration out;
    for (const ProviderKind kind :
         {ProviderKind::kAesGcm, ProviderKind::kAesCbc, ProviderKind::kSecretbox}) {
      Provider& provider = out.providers.emplace_back();
      provider.kind = kind;
      provider.keys = {{"key1", Secret(std::string(32, 'k'))}};
    }
    out.add_prefix("/registry/secrets/", {0, 1, 2});
    return out;
  }();
  std::optional<KubeHeader> header = parse_kube_header(bytes);
  std::string out;
  if (!header) return;
  if (decrypt_kube_value(keys, kKey, bytes, *header, out) != KubeDecryptResult::kDecrypted) return;

  const std::optional<std::string> encrypted = encrypt_kube_value(keys, kKey, bytes, out);
  KEELSON_CHECK(encrypted.has_value(), "the key that decrypts a value encrypts its successor");
  std::string again;
  const KubeDecryptResult result = decrypt_kube_value(keys, kKey, *encrypted, *header, again);
  KEELSON_CHECK(result == KubeDecryptResult::kDecrypted && again == out, "nothing is changed");
}

void resource(std::string_view text) {
  (void)keelson::kubernetes::resource_of(text, "/registry/");
  ResourceName name;
  if (!parse_resource(text, name).ok()) return;
  (void)resource_warning(name);
  for (const std::string& prefix : prefixes_of(name, "/registry").exact)
    (void)keelson::kubernetes::resource_of(prefix + "object", "/registry/");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  const std::string_view rest(reinterpret_cast<const char*>(data) + 1, size - 1);
  if (data[0] % 4 == 0) configuration(rest);
  if (data[0] % 4 == 1) keyring(rest);
  if (data[0] % 4 == 2) value(rest);
  if (data[0] % 4 == 3) resource(rest);
  return 0;
}
