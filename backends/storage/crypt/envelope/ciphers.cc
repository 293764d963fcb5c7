#include "backends/storage/crypt/envelope/ciphers.h"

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
#include "backends/storage/crypt/keys/secret.h"

namespace keelson::crypt {
namespace {

constexpr size_t kBlockBytes = 16;

unsigned char* writable(char* bytes) {
  return reinterpret_cast<unsigned char*>(bytes);
}
const unsigned char* readable(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

// Fetched once, because looking up a cipher by name costs more than encrypting a small value.
class Cipher {
 public:
  explicit Cipher(const char* name) : cipher_(EVP_CIPHER_fetch(nullptr, name, nullptr)) {
    KEELSON_CHECK(cipher_ != nullptr, "OpenSSL has AES");
  }
  const EVP_CIPHER* get() const { return cipher_; }

 private:
  EVP_CIPHER* const cipher_;  // never freed
};

const EVP_CIPHER* aes(const Cipher (&by_key_size)[3], std::string_view key) {
  KEELSON_CHECK(key.size() == 16 || key.size() == 24 || key.size() == 32, "valid AES key size");
  return by_key_size[key.size() / 8 - 2].get();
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

// libsodium's AES-256-GCM needs CPU support. It produces the same output as OpenSSL, whose setup
// alone takes as long as encrypting a small value.
bool use_libsodium(std::string_view key) {
  static const bool available = sodium_init() >= 0 && crypto_aead_aes256gcm_is_available() == 1;
  return available && key.size() == crypto_aead_aes256gcm_KEYBYTES;
}

// Freed after each use, which wipes the key in it.
struct CipherContext {
  CipherContext() : context(EVP_CIPHER_CTX_new()) {
    KEELSON_CHECK(context != nullptr, "OpenSSL allocates a context");
  }
  ~CipherContext() { EVP_CIPHER_CTX_free(context); }
  CipherContext(const CipherContext&) = delete;
  CipherContext& operator=(const CipherContext&) = delete;

  void init(const EVP_CIPHER* cipher, std::string_view key, std::string_view nonce, bool encrypt) {
    const int ok = EVP_CipherInit_ex2(context, cipher, readable(key), readable(nonce),
                                      encrypt ? 1 : 0, nullptr);
    KEELSON_CHECK(ok == 1, "OpenSSL accepts the key");
  }
  // If `out` is null, `text` is only authenticated.
  void update(std::string_view text, char* out) {
    int written = 0;
    const int ok = EVP_CipherUpdate(context, out == nullptr ? nullptr : writable(out), &written,
                                    readable(text), static_cast<int>(text.size()));
    KEELSON_CHECK(ok == 1, "OpenSSL accepts the input");
  }

  EVP_CIPHER_CTX* const context;
};

}  // namespace

void seal_gcm(std::string_view key, std::string_view nonce, std::string_view aad,
              std::string_view plaintext, std::string& out) {
  KEELSON_CHECK(nonce.size() == kGcmNonceBytes, "valid nonce size");
  const size_t at = out.size();
  out.resize(at + plaintext.size() + kTagBytes);
  if (use_libsodium(key)) {
    crypto_aead_aes256gcm_encrypt(writable(out.data() + at), nullptr, readable(plaintext),
                                  plaintext.size(), readable(aad), aad.size(), nullptr,
                                  readable(nonce), readable(key));
    return;
  }
  CipherContext context;
  context.init(gcm(key), key, nonce, true);
  if (!aad.empty()) context.update(aad, nullptr);
  if (!plaintext.empty()) context.update(plaintext, out.data() + at);
  int final_bytes = 0;
  char unused[kBlockBytes];
  const bool done = EVP_CipherFinal_ex(context.context, writable(unused), &final_bytes) == 1 &&
                    EVP_CIPHER_CTX_ctrl(context.context, EVP_CTRL_AEAD_GET_TAG, kTagBytes,
                                        out.data() + at + plaintext.size()) == 1;
  KEELSON_CHECK(done && final_bytes == 0, "OpenSSL finishes encrypting");
}

bool open_gcm(std::string_view key, std::string_view nonce, std::string_view aad,
              std::string_view ciphertext, std::string& out) {
  out.clear();
  if (ciphertext.size() < kTagBytes) return false;
  const std::string_view text = ciphertext.substr(0, ciphertext.size() - kTagBytes);
  out.resize(text.size());
  if (use_libsodium(key)) {
    if (crypto_aead_aes256gcm_decrypt(writable(out.data()), nullptr, nullptr, readable(ciphertext),
                                      ciphertext.size(), readable(aad), aad.size(), readable(nonce),
                                      readable(key)) == 0)
      return true;
    wipe(out);
    return false;
  }
  char tag[kTagBytes];
  ciphertext.substr(text.size()).copy(tag, kTagBytes);
  CipherContext context;
  context.init(gcm(key), key, nonce, false);
  if (!aad.empty()) context.update(aad, nullptr);
  if (!text.empty()) context.update(text, out.data());
  int final_bytes = 0;
  char unused[kBlockBytes];
  if (EVP_CIPHER_CTX_ctrl(context.context, EVP_CTRL_AEAD_SET_TAG, kTagBytes, tag) == 1 &&
      EVP_CipherFinal_ex(context.context, writable(unused), &final_bytes) == 1)
    return true;
  wipe(out);
  return false;
}

void seal_gcm(std::string_view key, std::string_view aad, std::string_view plaintext,
              std::string& out) {
  char nonce[kGcmNonceBytes];
  random_bytes(nonce, sizeof nonce);
  out.append(nonce, sizeof nonce);
  seal_gcm(key, {nonce, sizeof nonce}, aad, plaintext, out);
}

bool open_gcm(std::string_view key, std::string_view aad, std::string_view ciphertext,
              std::string& out) {
  out.clear();
  if (ciphertext.size() < kGcmNonceBytes) return false;
  return open_gcm(key, ciphertext.substr(0, kGcmNonceBytes), aad, ciphertext.substr(kGcmNonceBytes),
                  out);
}

void encrypt_cbc(std::string_view key, std::string_view plaintext, std::string& out) {
  char iv[kBlockBytes];
  random_bytes(iv, sizeof iv);
  out.append(iv, sizeof iv);
  const size_t at = out.size(), whole = plaintext.size() / kBlockBytes * kBlockBytes;
  out.resize(at + whole + kBlockBytes);
  CipherContext context;
  context.init(cbc(key), key, {iv, sizeof iv}, true);
  int written = 0, final_bytes = 0;
  const bool done =
      EVP_CipherUpdate(context.context, writable(out.data() + at), &written, readable(plaintext),
                       static_cast<int>(plaintext.size())) == 1 &&
      EVP_CipherFinal_ex(context.context, writable(out.data() + at + written), &final_bytes) == 1;
  KEELSON_CHECK(done && at + static_cast<size_t>(written + final_bytes) == out.size(),
                "OpenSSL finishes encrypting");
}

// The padding is checked here, because Kubernetes accepts padding that is longer than a block.
bool decrypt_cbc(std::string_view key, std::string_view ciphertext, std::string& out) {
  out.clear();
  if (ciphertext.size() < 2 * kBlockBytes || ciphertext.size() % kBlockBytes != 0) return false;
  const std::string_view text = ciphertext.substr(kBlockBytes);
  out.resize(text.size());
  CipherContext context;
  context.init(cbc(key), key, ciphertext.substr(0, kBlockBytes), false);
  EVP_CIPHER_CTX_set_padding(context.context, 0);
  context.update(text, out.data());
  const size_t padding = static_cast<unsigned char>(out.back());
  const bool valid =
      padding > 0 && padding <= out.size() &&
      std::all_of(out.end() - static_cast<std::ptrdiff_t>(padding), out.end(),
                  [&](char each) { return static_cast<unsigned char>(each) == padding; });
  if (!valid) return wipe(out), false;
  out.resize(out.size() - padding);
  return true;
}

void seal_box(std::string_view key, std::string_view plaintext, std::string& out) {
  KEELSON_CHECK(key.size() == crypto_secretbox_KEYBYTES, "valid secretbox key size");
  char nonce[crypto_secretbox_NONCEBYTES];
  random_bytes(nonce, sizeof nonce);
  out.append(nonce, sizeof nonce);
  const size_t at = out.size();
  out.resize(at + crypto_secretbox_MACBYTES + plaintext.size());
  crypto_secretbox_easy(writable(out.data() + at), readable(plaintext), plaintext.size(),
                        readable({nonce, sizeof nonce}), readable(key));
}

bool open_box(std::string_view key, std::string_view ciphertext, std::string& out) {
  KEELSON_CHECK(key.size() == crypto_secretbox_KEYBYTES, "valid secretbox key size");
  constexpr size_t kOverhead = crypto_secretbox_NONCEBYTES + crypto_secretbox_MACBYTES;
  out.clear();
  if (ciphertext.size() < kOverhead) return false;
  const std::string_view text = ciphertext.substr(crypto_secretbox_NONCEBYTES);
  out.resize(ciphertext.size() - kOverhead);
  if (crypto_secretbox_open_easy(writable(out.data()), readable(text), text.size(),
                                 readable(ciphertext), readable(key)) == 0)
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

bool constant_time_equal(std::string_view a, std::string_view b) {
  return a.size() == b.size() && sodium_memcmp(a.data(), b.data(), a.size()) == 0;
}

void hkdf_expand(std::string_view seed, std::string_view info, char (&out)[kDekBytes]) {
  crypto_auth_hmacsha256_state state;
  crypto_auth_hmacsha256_init(&state, readable(seed), seed.size());
  crypto_auth_hmacsha256_update(&state, readable(info), info.size());
  const unsigned char first_block = 1;
  crypto_auth_hmacsha256_update(&state, &first_block, 1);
  crypto_auth_hmacsha256_final(&state, writable(out));
  wipe(&state, sizeof state);
}

}  // namespace keelson::crypt
