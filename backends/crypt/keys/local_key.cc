// Keys that stand in the configuration itself.
#include <utility>

#include "api/base/bytes.h"
#include "backends/crypt/envelope/ciphers.h"
#include "backends/crypt/keys/key.h"

namespace keelson::crypt {
namespace {

constexpr size_t kNumber = 8, kMac = 32;

// What else than wrapping a secret is used for has a key of its own.
void derived(const Secret& secret, std::string_view use, char (&out)[32]) {
  hmac_sha256(secret.view(), use, out);
}

class LocalKey final : public Key {
 public:
  LocalKey(ProviderKind kind, const Provider::Key& key) : kind_(kind), secret_(key.secret) {
    char check[32];
    derived(secret_, "keelson: which key", check);
    id_ = std::string(name_of(kind)) + "/" + key.name + "/" + base::hex_bytes({check, 4});
    wipe(check, sizeof check);
  }

  std::string id() const override { return id_; }
  bool knows(std::string_view id) const override { return id == id_; }

  std::string wrap(SeedId number, const Secret& seed, WrappedCopy& out) override {
    Wiped plain;
    plain.text.resize(kNumber);
    base::store_be64(plain.text.data(), number.value());
    plain.text += seed.view();
    out.key = id_;
    out.bytes.clear();
    if (kind_ == ProviderKind::kAesGcm) seal_gcm(secret_.view(), {}, plain.text, out.bytes);
    if (kind_ == ProviderKind::kSecretbox) seal_box(secret_.view(), plain.text, out.bytes);
    if (kind_ != ProviderKind::kAesCbc) return "";
    seal_cbc(secret_.view(), plain.text, out.bytes);
    out.bytes += mac(out.bytes);
    return "";
  }

  std::string unwrap(SeedId number, const WrappedCopy& wrapped, Secret& seed) override {
    Wiped plain;
    if (!open(wrapped.bytes, plain.text) || plain.text.size() <= kNumber ||
        base::load_be64(plain.text.data()) != number.value())
      return "the key " + id_ + " does not open the seed " + std::to_string(number.value());
    seed = Secret(std::string_view(plain.text).substr(kNumber));
    return "";
  }

 private:
  bool open(std::string_view bytes, std::string& plain) const {
    if (kind_ == ProviderKind::kAesGcm) return open_gcm(secret_.view(), {}, bytes, plain);
    if (kind_ == ProviderKind::kSecretbox) return open_box(secret_.view(), bytes, plain);
    if (bytes.size() < kMac) return false;
    const std::string_view text = bytes.substr(0, bytes.size() - kMac);
    return same(mac(text), bytes.substr(text.size())) && open_cbc(secret_.view(), text, plain);
  }

  std::string mac(std::string_view text) const {
    char key[32], out[kMac];
    derived(secret_, "keelson: changes of AES-CBC", key);
    hmac_sha256({key, sizeof key}, text, out);
    wipe(key, sizeof key);
    return {out, sizeof out};
  }

  const ProviderKind kind_;
  const Secret secret_;
  std::string id_;
};

}  // namespace

std::shared_ptr<Key> make_local_key(ProviderKind kind, const Provider::Key& key) {
  return std::make_shared<LocalKey>(kind, key);
}

}  // namespace keelson::crypt
