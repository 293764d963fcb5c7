// The ciphers of Kubernetes' encryption at rest, in its formats (k8s.io/apiserver, package
// value/encrypt). Thread-safe, and pure except for the random nonces.
//
// seal_* and encrypt_* append to `out`. open_* and decrypt_* replace `out`; if the ciphertext is
// not valid for the key and the additional authenticated data (`aad`), they clear it and return
// false.
#pragma once

#include <string>
#include <string_view>

namespace keelson::crypt {

inline constexpr size_t kGcmNonceBytes = 12, kTagBytes = 16;

// AES-GCM with a key of 16, 24 or 32 bytes. The output is nonce, ciphertext, tag.
void seal_gcm(std::string_view key, std::string_view aad, std::string_view plaintext,
              std::string& out);
bool open_gcm(std::string_view key, std::string_view aad, std::string_view ciphertext,
              std::string& out);
// The same with the caller's nonce, which must be unique for this key and is not in the output.
void seal_gcm(std::string_view key, std::string_view nonce, std::string_view aad,
              std::string_view plaintext, std::string& out);
bool open_gcm(std::string_view key, std::string_view nonce, std::string_view aad,
              std::string_view ciphertext, std::string& out);

// AES-CBC with PKCS #7 padding. The output is the IV, then whole blocks. Not authenticated.
void encrypt_cbc(std::string_view key, std::string_view plaintext, std::string& out);
bool decrypt_cbc(std::string_view key, std::string_view ciphertext, std::string& out);

// NaCl's secretbox with a 32-byte key. The output is a 24-byte nonce, tag, ciphertext.
void seal_box(std::string_view key, std::string_view plaintext, std::string& out);
bool open_box(std::string_view key, std::string_view ciphertext, std::string& out);

// One block of HKDF-Expand with SHA-256 (RFC 5869, 2.3). `seed` must be uniformly random. The
// caller wipes `out`.
inline constexpr size_t kDekBytes = 32;
void hkdf_expand(std::string_view seed, std::string_view info, char (&out)[kDekBytes]);
void hmac_sha256(std::string_view key, std::string_view text, char (&out)[32]);
// The running time does not reveal where the inputs differ.
bool constant_time_equal(std::string_view a, std::string_view b);

}  // namespace keelson::crypt
