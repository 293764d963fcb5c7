// Any bytes as an EncryptionConfiguration, as the file of seeds, or as a value that kube-apiserver
// sealed are safe. The first byte chooses. A refusal of a configuration shows nothing of its
// secrets.
#include <cstdint>
#include <string>
#include <string_view>

#include "backends/crypt/config/configuration.h"
#include "backends/crypt/keys/keyring_store.h"
#include "backends/crypt/kube/kube_values.h"

using namespace keelson::crypt;

namespace {

constexpr std::string_view kKey = "/registry/secrets/a";
// The secrets of the seeds' configurations begin so.
constexpr std::string_view kSecret = "MDEyMzQ1Njc4OWFi";

// Elsewhere it is the name of a resource or a field, which a refusal may show.
bool stands_for_secrets_only(std::string_view text) {
  for (size_t at = text.find(kSecret); at != text.npos; at = text.find(kSecret, at + 1)) {
    const std::string_view before = text.substr(0, at);
    if (!before.ends_with("secret: ") && !before.ends_with("secret\":\"")) return false;
  }
  return true;
}

void configuration(std::string_view text) {
  Configuration out;
  const std::string wrong = read_configuration(text, "/registry", out);
  if (wrong.find(kSecret) != wrong.npos && stands_for_secrets_only(text)) __builtin_trap();
  if (!wrong.empty()) return;
  for (const Protection& protection : out.protections) {
    if (protection.providers.empty()) __builtin_trap();
    (void)out.of(protection.prefix);
  }
}

// What is taken is written again as something that is taken, and equal.
void book(std::string_view text) {
  SeedBook first, second;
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
    out.protect("/registry/secrets/", {0, 1, 2});
    return out;
  }();
  std::optional<KubeSeal> seal = kube_seal(bytes);
  std::string out;
  if (seal) (void)open_kube_value(keys, kKey, bytes, *seal, out);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  const std::string_view rest(reinterpret_cast<const char*>(data) + 1, size - 1);
  if (data[0] % 3 == 0) configuration(rest);
  if (data[0] % 3 == 1) book(rest);
  if (data[0] % 3 == 2) value(rest);
  return 0;
}
