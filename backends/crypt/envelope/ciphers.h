// The ciphers of Kubernetes' encryption at rest, each as that writes it (k8s.io/apiserver, package
// value/encrypt). Pure but for the random nonces; thread-safe.
//
// seal functions append to `out`. open functions replace `out`, and say false, with nothing in it,
// when the bytes are not what was sealed under this key for this place.
#pragma once

#include <string>
#include <string_view>

namespace keelson::crypt {

inline constexpr size_t kGcmNonce = 12, kTag = 16;

// AES-GCM under a key of 16, 24 or 32 bytes: nonce, text, tag. `place` is authenticated with it.
void seal_gcm(std::string_view key, std::string_view place, std::string_view plain,
              std::string& out);
bool open_gcm(std::string_view key, std::string_view place, std::string_view sealed,
              std::string& out);
// The same under a nonce of the caller's, which is used once with this key and not written.
void seal_gcm(std::string_view key, std::string_view nonce, std::string_view place,
              std::string_view plain, std::string& out);
bool open_gcm(std::string_view key, std::string_view nonce, std::string_view place,
              std::string_view sealed, std::string& out);

// AES-CBC with PKCS #7: the IV, then whole blocks. Nothing shows that the bytes were changed.
void seal_cbc(std::string_view key, std::string_view plain, std::string& out);
bool open_cbc(std::string_view key, std::string_view sealed, std::string& out);

// NaCl's secretbox under a key of 32 bytes: nonce of 24, tag, text.
void seal_box(std::string_view key, std::string_view plain, std::string& out);
bool open_box(std::string_view key, std::string_view sealed, std::string& out);

// HKDF's second half (RFC 5869, 2.3) with SHA-256, one block of 32 bytes, into `out`: from a `seed`
// that is random already. The caller wipes `out`.
inline constexpr size_t kDerived = 32;
void derive(std::string_view seed, std::string_view info, char (&out)[kDerived]);
void hmac_sha256(std::string_view key, std::string_view text, char (&out)[32]);
// Whether both are equal, in a time that does not tell where they differ.
bool same(std::string_view a, std::string_view b);

}  // namespace keelson::crypt
