#include "backends/crypt/envelope/ciphers.h"

#include <openssl/evp.h>
#include <sodium/core.h>
#include <sodium/crypto_aead_aes256gcm.h>
#include <sodium/crypto_auth_hmacsha256.h>
#include <sodium/crypto_secretbox.h>
#include <sodium/utils.h>

#include <algorithm>
#include <array>
#include <memory>

#include "api/base/check.h"
#include "backends/crypt/keys/secret.h"

namespace keelson::crypt {
namespace {

constexpr size_t kBlock = 16;

unsigned char* writable(char* bytes) {
  return reinterpret_cast<unsigned char*>(bytes);
}
const unsigned char* readable(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

// Fetched once: each look for a cipher by its name costs more than a small value's encryption.
class Cipher {
 public:
  explicit Cipher(const char* name) : cipher_(EVP_CIPHER_fetch(nullptr, name, nullptr)) {
    KEELSON_CHECK(cipher_ != nullptr, "OpenSSL has AES");
  }
  const EVP_CIPHER* get() const { return cipher_; }

 private:
  EVP_CIPHER* const cipher_;  // to the end of the process
};

const EVP_CIPHER* aes(const Cipher (&of_sizes)[3], std::string_view key) {
  KEELSON_CHECK(key.size() == 16 || key.size() == 24 || key.size() == 32, "the size of an AES key");
  return of_sizes[key.size() / 8 - 2].get();
}
const EVP_CIPHER* gcm(std::string_view key) {
  static const Cipher ciphers[3] = {Cipher("AES-128-GCM"), Cipher("AES-192-GCM"),
                                    Cipher("AES-256-GCM")};
  return aes(ciphers, key);
}
const EVP_CIPHER* cbc(std::string_view key) {
  static const Cipher ciphers[3] = {Cipher("AES-128-CBC"), Cipher("AES-192-CBC"),
                                    Cipher("AES-256-CBC")};
  return aes(ciphers, key);
}

// With a key of 32 bytes libsodium does the same as OpenSSL, where the processor helps it, and does
// not take as long to begin as a small value to encrypt.
bool quick(std::string_view key) {
  static const bool available = sodium_init() >= 0 && crypto_aead_aes256gcm_is_available() == 1;
  return available && key.size() == crypto_aead_aes256gcm_KEYBYTES;
}

// Freed after each use, which wipes the key in it.
struct Context {
  Context() : context(EVP_CIPHER_CTX_new()) { KEELSON_CHECK(context != nullptr, "memory"); }
  ~Context() { EVP_CIPHER_CTX_free(context); }
  Context(const Context&) = delete;
  Context& operator=(const Context&) = delete;

  void begin(const EVP_CIPHER* cipher, std::string_view key, std::string_view nonce, bool seal) {
    const int ok =
        EVP_CipherInit_ex2(context, cipher, readable(key), readable(nonce), seal ? 1 : 0, nullptr);
    KEELSON_CHECK(ok == 1, "OpenSSL takes the key");
  }
  // `out` null: the text is authenticated only.
  void add(std::string_view text, char* out) {
    int written = 0;
    const int ok = EVP_CipherUpdate(context, out == nullptr ? nullptr : writable(out), &written,
                                    readable(text), static_cast<int>(text.size()));
    KEELSON_CHECK(ok == 1, "OpenSSL takes the text");
  }

  EVP_CIPHER_CTX* const context;
};

}  // namespace

void seal_gcm(std::string_view key, std::string_view nonce, std::string_view place,
              std::string_view plain, std::string& out) {
  KEELSON_CHECK(nonce.size() == kGcmNonce, "the size of a nonce");
  const size_t at = out.size();
  out.resize(at + plain.size() + kTag);
  if (quick(key)) {
    crypto_aead_aes256gcm_encrypt(writable(out.data() + at), nullptr, readable(plain), plain.size(),
                                  readable(place), place.size(), nullptr, readable(nonce),
                                  readable(key));
    return;
  }
  Context context;
  context.begin(gcm(key), key, nonce, true);
  if (!place.empty()) context.add(place, nullptr);
  if (!plain.empty()) context.add(plain, out.data() + at);
  int rest = 0;
  char none[kBlock];
  const bool done = EVP_CipherFinal_ex(context.context, writable(none), &rest) == 1 &&
                    EVP_CIPHER_CTX_ctrl(context.context, EVP_CTRL_AEAD_GET_TAG, kTag,
                                        out.data() + at + plain.size()) == 1;
  KEELSON_CHECK(done && rest == 0, "OpenSSL seals");
}

bool open_gcm(std::string_view key, std::string_view nonce, std::string_view place,
              std::string_view sealed, std::string& out) {
  out.clear();
  if (sealed.size() < kTag) return false;
  const std::string_view text = sealed.substr(0, sealed.size() - kTag);
  out.resize(text.size());
  if (quick(key)) {
    if (crypto_aead_aes256gcm_decrypt(writable(out.data()), nullptr, nullptr, readable(sealed),
                                      sealed.size(), readable(place), place.size(), readable(nonce),
                                      readable(key)) == 0)
      return true;
    wipe(out);
    return false;
  }
  char tag[kTag];
  sealed.substr(text.size()).copy(tag, kTag);
  Context context;
  context.begin(gcm(key), key, nonce, false);
  if (!place.empty()) context.add(place, nullptr);
  if (!text.empty()) context.add(text, out.data());
  int rest = 0;
  char none[kBlock];
  if (EVP_CIPHER_CTX_ctrl(context.context, EVP_CTRL_AEAD_SET_TAG, kTag, tag) == 1 &&
      EVP_CipherFinal_ex(context.context, writable(none), &rest) == 1)
    return true;
  wipe(out);
  return false;
}

void seal_gcm(std::string_view key, std::string_view place, std::string_view plain,
              std::string& out) {
  char nonce[kGcmNonce];
  random_bytes(nonce, sizeof nonce);
  out.append(nonce, sizeof nonce);
  seal_gcm(key, {nonce, sizeof nonce}, place, plain, out);
}

bool open_gcm(std::string_view key, std::string_view place, std::string_view sealed,
              std::string& out) {
  out.clear();
  if (sealed.size() < kGcmNonce) return false;
  return open_gcm(key, sealed.substr(0, kGcmNonce), place, sealed.substr(kGcmNonce), out);
}

void seal_cbc(std::string_view key, std::string_view plain, std::string& out) {
  char iv[kBlock];
  random_bytes(iv, sizeof iv);
  out.append(iv, sizeof iv);
  const size_t at = out.size(), whole = plain.size() / kBlock * kBlock;
  out.resize(at + whole + kBlock);
  Context context;
  context.begin(cbc(key), key, {iv, sizeof iv}, true);
  int written = 0, rest = 0;
  const bool done =
      EVP_CipherUpdate(context.context, writable(out.data() + at), &written, readable(plain),
                       static_cast<int>(plain.size())) == 1 &&
      EVP_CipherFinal_ex(context.context, writable(out.data() + at + written), &rest) == 1;
  KEELSON_CHECK(done && at + static_cast<size_t>(written + rest) == out.size(), "OpenSSL seals");
}

// The padding is looked at here, by the reader's rule of Kubernetes: it may be longer than a block.
bool open_cbc(std::string_view key, std::string_view sealed, std::string& out) {
  out.clear();
  if (sealed.size() < 2 * kBlock || sealed.size() % kBlock != 0) return false;
  const std::string_view text = sealed.substr(kBlock);
  out.resize(text.size());
  Context context;
  context.begin(cbc(key), key, sealed.substr(0, kBlock), false);
  EVP_CIPHER_CTX_set_padding(context.context, 0);
  context.add(text, out.data());
  const size_t padding = static_cast<unsigned char>(out.back());
  const bool well =
      padding > 0 && padding <= out.size() &&
      std::all_of(out.end() - static_cast<std::ptrdiff_t>(padding), out.end(),
                  [&](char each) { return static_cast<unsigned char>(each) == padding; });
  if (!well) return wipe(out), false;
  out.resize(out.size() - padding);
  return true;
}

void seal_box(std::string_view key, std::string_view plain, std::string& out) {
  KEELSON_CHECK(key.size() == crypto_secretbox_KEYBYTES, "the size of a secretbox's key");
  char nonce[crypto_secretbox_NONCEBYTES];
  random_bytes(nonce, sizeof nonce);
  out.append(nonce, sizeof nonce);
  const size_t at = out.size();
  out.resize(at + crypto_secretbox_MACBYTES + plain.size());
  crypto_secretbox_easy(writable(out.data() + at), readable(plain), plain.size(),
                        readable({nonce, sizeof nonce}), readable(key));
}

bool open_box(std::string_view key, std::string_view sealed, std::string& out) {
  KEELSON_CHECK(key.size() == crypto_secretbox_KEYBYTES, "the size of a secretbox's key");
  constexpr size_t kFront = crypto_secretbox_NONCEBYTES + crypto_secretbox_MACBYTES;
  out.clear();
  if (sealed.size() < kFront) return false;
  const std::string_view text = sealed.substr(crypto_secretbox_NONCEBYTES);
  out.resize(sealed.size() - kFront);
  if (crypto_secretbox_open_easy(writable(out.data()), readable(text), text.size(),
                                 readable(sealed), readable(key)) == 0)
    return true;
  wipe(out);
  return false;
}

void hmac_sha256(std::string_view key, std::string_view text, char (&out)[32]) {
  crypto_auth_hmacsha256_state state;
  crypto_auth_hmacsha256_init(&state, readable(key), key.size());
  crypto_auth_hmacsha256_update(&state, readable(text), text.size());
  crypto_auth_hmacsha256_final(&state, writable(out));
  wipe(&state, sizeof state);
}

bool same(std::string_view a, std::string_view b) {
  return a.size() == b.size() && sodium_memcmp(a.data(), b.data(), a.size()) == 0;
}

void derive(std::string_view seed, std::string_view info, char (&out)[kDerived]) {
  crypto_auth_hmacsha256_state state;
  crypto_auth_hmacsha256_init(&state, readable(seed), seed.size());
  crypto_auth_hmacsha256_update(&state, readable(info), info.size());
  const unsigned char first_block = 1;
  crypto_auth_hmacsha256_update(&state, &first_block, 1);
  crypto_auth_hmacsha256_final(&state, writable(out));
  wipe(&state, sizeof state);
}

}  // namespace keelson::crypt
