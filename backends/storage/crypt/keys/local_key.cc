// KEKs whose secret is in the configuration file.
#include <utility>

#include "api/base/bytes.h"
#include "backends/storage/crypt/envelope/ciphers.h"
#include "backends/storage/crypt/keys/key.h"

namespace keelson::crypt {
namespace {

constexpr size_t kMacBytes = 32;

// Every use of a secret other than wrapping gets its own subkey. The `purpose` strings are part of
// the stored format.
void derive_subkey(const Secret& secret, std::string_view purpose, char (&out)[32]) {
  hmac_sha256(secret.view(), purpose, out);
}

class LocalKek final : public Kek {
 public:
  LocalKek(ProviderKind kind, const Provider::Key& key) : kind_(kind), secret_(key.secret) {
    char fingerprint[32];
    derive_subkey(secret_, "keelson: which key", fingerprint);
    id_ = std::string(name_of(kind)) + "/" + key.name + "/" + base::hex_bytes({fingerprint, 4});
    wipe(fingerprint, sizeof fingerprint);
  }

  std::string id() const override { return id_; }
  bool matches(std::string_view id) const override { return id == id_; }

  absl::StatusOr<WrappedCopy> wrap(SeedId seed_id, const Secret& seed) override {
    Wiped plaintext;
    pack_seed(seed_id, seed, plaintext);
    WrappedCopy out{id_, ""};
    if (kind_ == ProviderKind::kAesGcm) seal_gcm(secret_.view(), {}, plaintext.text, out.bytes);
    if (kind_ == ProviderKind::kSecretbox) seal_box(secret_.view(), plaintext.text, out.bytes);
    if (kind_ != ProviderKind::kAesCbc) return out;
    encrypt_cbc(secret_.view(), plaintext.text, out.bytes);
    out.bytes += mac(out.bytes);
    return out;
  }

  absl::StatusOr<Secret> unwrap(SeedId seed_id, const WrappedCopy& wrapped) override {
    Wiped plaintext;
    Secret seed =
        decrypt(wrapped.bytes, plaintext.text) ? unpack_seed(seed_id, plaintext.text) : Secret();
    if (!seed.empty()) return seed;
    return absl::DataLossError("key " + id_ + " cannot decrypt DEK seed " +
                               std::to_string(seed_id.value()) + ": the stored copy is corrupt");
  }

 private:
  bool decrypt(std::string_view bytes, std::string& plaintext) const {
    if (kind_ == ProviderKind::kAesGcm) return open_gcm(secret_.view(), {}, bytes, plaintext);
    if (kind_ == ProviderKind::kSecretbox) return open_box(secret_.view(), bytes, plaintext);
    if (bytes.size() < kMacBytes) return false;
    const std::string_view text = bytes.substr(0, bytes.size() - kMacBytes);
    return constant_time_equal(mac(text), bytes.substr(text.size())) &&
           decrypt_cbc(secret_.view(), text, plaintext);
  }

  std::string mac(std::string_view text) const {
    char key[32], out[kMacBytes];
    derive_subkey(secret_, "keelson: changes of AES-CBC", key);
    hmac_sha256({key, sizeof key}, text, out);
    wipe(key, sizeof key);
    return {out, sizeof out};
  }

  const ProviderKind kind_;
  const Secret secret_;
  std::string id_;
};

}  // namespace

std::shared_ptr<Kek> make_local_kek(ProviderKind kind, const Provider::Key& key) {
  return std::make_shared<LocalKek>(kind, key);
}

}  // namespace keelson::crypt
