#include "shim/auth/jwt_signer.h"

#include <openssl/crypto.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/escaping.h"
#include "api/base/status.h"

namespace keelson::auth {
namespace {

template <auto kFree>
struct Deleter {
  void operator()(auto* pointer) const { kFree(pointer); }
};
using BioPtr = std::unique_ptr<BIO, Deleter<BIO_free>>;
using KeyPtr = std::unique_ptr<EVP_PKEY, Deleter<EVP_PKEY_free>>;
using DigestPtr = std::unique_ptr<EVP_MD_CTX, Deleter<EVP_MD_CTX_free>>;
using EcdsaPtr = std::unique_ptr<ECDSA_SIG, Deleter<ECDSA_SIG_free>>;

// RFC 7518, section 3, and RFC 8037.
struct SignMethod {
  std::string_view name;
  const EVP_MD* (*digest)();       // null if the key's algorithm has its own
  const char* key_type = nullptr;  // null for a shared secret
  int curve_bits = 0;
};

constexpr std::array<SignMethod, 13> kSignMethods = {{
    {"HS256", EVP_sha256},
    {"HS384", EVP_sha384},
    {"HS512", EVP_sha512},
    {"RS256", EVP_sha256, "RSA"},
    {"RS384", EVP_sha384, "RSA"},
    {"RS512", EVP_sha512, "RSA"},
    {"ES256", EVP_sha256, "EC", 256},
    {"ES384", EVP_sha384, "EC", 384},
    {"ES512", EVP_sha512, "EC", 521},
    {"PS256", EVP_sha256, "RSA"},
    {"PS384", EVP_sha384, "RSA"},
    {"PS512", EVP_sha512, "RSA"},
    {"EdDSA", nullptr, "ED25519"},
}};

const unsigned char* bytes_of(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

unsigned char* buffer_of(std::string& text) {
  return reinterpret_cast<unsigned char*>(text.data());
}

// OpenSSL has an ECDSA signature in DER, and a JWT has its two numbers with `width` bytes each.
// Both conversions return "" on an error.
std::string ecdsa_from_der(std::string_view der, int width) {
  const unsigned char* in = bytes_of(der);
  const EcdsaPtr numbers(d2i_ECDSA_SIG(nullptr, &in, static_cast<long>(der.size())));
  std::string out(2 * static_cast<size_t>(width), '\0');
  const bool ok =
      numbers && BN_bn2binpad(ECDSA_SIG_get0_r(numbers.get()), buffer_of(out), width) == width &&
      BN_bn2binpad(ECDSA_SIG_get0_s(numbers.get()), buffer_of(out) + width, width) == width;
  return ok ? out : "";
}

std::string ecdsa_to_der(std::string_view signature, int width) {
  const EcdsaPtr numbers(ECDSA_SIG_new());
  if (!numbers || signature.size() != 2 * static_cast<size_t>(width)) return "";
  BIGNUM* r = BN_bin2bn(bytes_of(signature), width, nullptr);
  BIGNUM* s = BN_bin2bn(bytes_of(signature) + width, width, nullptr);
  if (ECDSA_SIG_set0(numbers.get(), r, s) != 1) {
    BN_free(r);
    BN_free(s);
    return "";
  }
  std::string der(static_cast<size_t>(std::max(0, i2d_ECDSA_SIG(numbers.get(), nullptr))), '\0');
  unsigned char* out = buffer_of(der);
  return !der.empty() && i2d_ECDSA_SIG(numbers.get(), &out) > 0 ? der : "";
}

class HmacSigner final : public JwtSigner {
 public:
  HmacSigner(const SignMethod& method, std::string secret)
      : JwtSigner(method.name), digest_(method.digest()), secret_(std::move(secret)) {}

 private:
  std::string signature_of(std::string_view text) const override {
    std::string mac(static_cast<size_t>(EVP_MD_get_size(digest_)), '\0');
    const bool ok = HMAC(digest_, secret_.data(), static_cast<int>(secret_.size()), bytes_of(text),
                         text.size(), buffer_of(mac), nullptr) != nullptr;
    return ok ? mac : "";
  }

  bool matches(std::string_view text, std::string signature) const override {
    const std::string mac = signature_of(text);
    return !mac.empty() && mac.size() == signature.size() &&
           CRYPTO_memcmp(mac.data(), signature.data(), mac.size()) == 0;
  }

  const EVP_MD* const digest_;
  const std::string secret_;
};

class KeyPairSigner final : public JwtSigner {
 public:
  KeyPairSigner(const SignMethod& method, KeyPtr key)
      : JwtSigner(method.name), method_(method), key_(std::move(key)) {}

 private:
  std::string signature_of(std::string_view text) const override {
    size_t size = EVP_PKEY_get_size(key_.get());
    std::string signature(size, '\0');
    const DigestPtr digest = begin(EVP_DigestSignInit, RSA_PSS_SALTLEN_DIGEST);
    if (!digest || EVP_DigestSign(digest.get(), buffer_of(signature), &size, bytes_of(text),
                                  text.size()) != 1) {
      return "";
    }
    signature.resize(size);
    return curve_bytes() != 0 ? ecdsa_from_der(signature, curve_bytes()) : signature;
  }

  bool matches(std::string_view text, std::string signature) const override {
    if (curve_bytes() != 0) signature = ecdsa_to_der(signature, curve_bytes());
    const DigestPtr digest = begin(EVP_DigestVerifyInit, RSA_PSS_SALTLEN_AUTO);
    return digest && EVP_DigestVerify(digest.get(), bytes_of(signature), signature.size(),
                                      bytes_of(text), text.size()) == 1;
  }

  int curve_bytes() const { return (method_.curve_bits + 7) / 8; }

  DigestPtr begin(decltype(&EVP_DigestSignInit) init, int salt_length) const {
    DigestPtr digest(EVP_MD_CTX_new());
    const EVP_MD* type = method_.digest != nullptr ? method_.digest() : nullptr;
    EVP_PKEY_CTX* context = nullptr;
    if (!digest || init(digest.get(), &context, type, nullptr, key_.get()) != 1) return nullptr;
    if (method_.name.starts_with("PS") &&
        (EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_PSS_PADDING) <= 0 ||
         EVP_PKEY_CTX_set_rsa_pss_saltlen(context, salt_length) <= 0)) {
      return nullptr;
    }
    return digest;
  }

  const SignMethod& method_;
  const KeyPtr key_;
};

template <class Read>
auto* read_pem(const std::string& pem, Read read) {
  const BioPtr in(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  // Without a callback, OpenSSL would prompt for the passphrase of an encrypted key.
  const auto no_passphrase = [](char*, int, int, void*) { return -1; };
  return read(in.get(), nullptr, no_passphrase, nullptr);
}

KeyPtr read_public_key(const std::string& pem) {
  const std::unique_ptr<X509, Deleter<X509_free>> certificate(read_pem(pem, PEM_read_bio_X509));
  return KeyPtr(certificate ? X509_get_pubkey(certificate.get())
                            : read_pem(pem, PEM_read_bio_PUBKEY));
}

// The private key if there is one, else the public key.
absl::StatusOr<KeyPtr> read_key_pair(const TokenOptions& options) {
  KeyPtr public_key = read_public_key(options.public_key);
  if (!options.public_key.empty() && !public_key) {
    return absl::InvalidArgumentError("pub-key is neither a PEM public key nor a certificate");
  }
  if (options.private_key.empty()) {
    if (!public_key) return absl::InvalidArgumentError("missing key data: set priv-key or pub-key");
    return public_key;
  }
  KeyPtr key(read_pem(options.private_key, PEM_read_bio_PrivateKey));
  if (!key) return absl::InvalidArgumentError("priv-key is not an unencrypted PEM private key");
  if (public_key && EVP_PKEY_eq(public_key.get(), key.get()) != 1) {
    return absl::InvalidArgumentError("public and private keys don't match");
  }
  return key;
}

}  // namespace

std::optional<std::string> JwtSigner::sign(const std::string& claims) const {
  const std::string header = R"({"alg":")" + std::string(name_) + R"(","typ":"JWT"})";
  const std::string text =
      absl::WebSafeBase64Escape(header) + "." + absl::WebSafeBase64Escape(claims);
  const std::string signature = signature_of(text);
  if (signature.empty()) return std::nullopt;
  return text + "." + absl::WebSafeBase64Escape(signature);
}

bool JwtSigner::verify(const std::string& token) const {
  const size_t dot = token.rfind('.');
  std::string signature;
  return absl::WebSafeBase64Unescape(token.substr(dot + 1), &signature) &&
         matches(std::string_view(token).substr(0, dot), std::move(signature));
}

absl::StatusOr<std::unique_ptr<JwtSigner>> JwtSigner::make(const TokenOptions& options) {
  // This thread goes on to load TLS files, and must not report these errors as theirs.
  const absl::Cleanup clear_errors = [] { ERR_clear_error(); };
  const std::string& name = options.sign_method;
  const auto* method = std::ranges::find(kSignMethods, std::string_view(name), &SignMethod::name);
  if (method == kSignMethods.end()) {
    return absl::InvalidArgumentError(
        "sign-method must be EdDSA, or HS, RS, PS or ES followed by 256, 384 or 512");
  }
  if (method->key_type == nullptr) {
    const std::string& secret = options.private_key;
    if (secret.empty()) return absl::InvalidArgumentError("missing key data: set priv-key");
    return std::make_unique<HmacSigner>(*method, secret);
  }
  KEELSON_ASSIGN_OR_RETURN(KeyPtr key, read_key_pair(options));
  if (EVP_PKEY_is_a(key.get(), method->key_type) != 1) {
    return absl::InvalidArgumentError(name + " needs an " + method->key_type + " key");
  }
  if (method->curve_bits != 0 && EVP_PKEY_get_bits(key.get()) != method->curve_bits) {
    return absl::InvalidArgumentError(name + " needs the curve P-" +
                                      std::to_string(method->curve_bits));
  }
  return std::make_unique<KeyPairSigner>(*method, std::move(key));
}

}  // namespace keelson::auth
