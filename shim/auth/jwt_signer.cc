#include "shim/auth/jwt_signer.h"

#include <jwt.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>

#include <algorithm>
#include <array>
#include <cstdlib>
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
using JwtPtr = std::unique_ptr<jwt_t, Deleter<jwt_free>>;

struct SignMethod {
  std::string_view name;
  jwt_alg_t algorithm;             // JWT_ALG_INVAL if libjwt lacks it
  const char* key_type = nullptr;  // null for a shared secret
  int curve_bits = 0;
  const EVP_MD* (*pss_digest)() = nullptr;
};

constexpr std::array<SignMethod, 13> kSignMethods = {{
    {"HS256", JWT_ALG_HS256},
    {"HS384", JWT_ALG_HS384},
    {"HS512", JWT_ALG_HS512},
    {"RS256", JWT_ALG_RS256, "RSA"},
    {"RS384", JWT_ALG_RS384, "RSA"},
    {"RS512", JWT_ALG_RS512, "RSA"},
    {"ES256", JWT_ALG_ES256, "EC", 256},
    {"ES384", JWT_ALG_ES384, "EC", 384},
    {"ES512", JWT_ALG_ES512, "EC", 521},
    {"PS256", JWT_ALG_INVAL, "RSA", 0, EVP_sha256},
    {"PS384", JWT_ALG_INVAL, "RSA", 0, EVP_sha384},
    {"PS512", JWT_ALG_INVAL, "RSA", 0, EVP_sha512},
    {"EdDSA", JWT_ALG_INVAL, "ED25519"},
}};

const unsigned char* bytes_of(const std::string& text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

class LibjwtSigner final : public JwtSigner {
 public:
  LibjwtSigner(jwt_alg_t algorithm, std::string sign_key, std::string verify_key)
      : algorithm_(algorithm), sign_key_(std::move(sign_key)), verify_key_(std::move(verify_key)) {}

  std::optional<std::string> sign(const std::string& claims) const override {
    jwt_t* jwt = nullptr;
    if (jwt_new(&jwt) != 0) return std::nullopt;
    const JwtPtr owner(jwt);
    if (jwt_add_grants_json(jwt, claims.c_str()) != 0 ||
        jwt_set_alg(jwt, algorithm_, bytes_of(sign_key_), static_cast<int>(sign_key_.size())) !=
            0) {
      return std::nullopt;
    }
    const std::unique_ptr<char, Deleter<free>> token(jwt_encode_str(jwt));
    if (token == nullptr) return std::nullopt;
    return token.get();
  }

  bool verify(const std::string& token) const override {
    jwt_t* jwt = nullptr;
    const int key_size = static_cast<int>(verify_key_.size());
    if (jwt_decode(&jwt, token.c_str(), bytes_of(verify_key_), key_size) != 0) return false;
    const JwtPtr owner(jwt);
    // libjwt uses the algorithm that the token names, even HMAC with a public key as the secret.
    return jwt_get_alg(jwt) == algorithm_;
  }

 private:
  const jwt_alg_t algorithm_;
  const std::string sign_key_, verify_key_;  // the secret, or PEM
};

class OpenSslSigner final : public JwtSigner {
 public:
  OpenSslSigner(const SignMethod& method, KeyPtr key) : method_(method), key_(std::move(key)) {}

  std::optional<std::string> sign(const std::string& claims) const override {
    const std::string header = R"({"alg":")" + std::string(method_.name) + R"(","typ":"JWT"})";
    const std::string text =
        absl::WebSafeBase64Escape(header) + "." + absl::WebSafeBase64Escape(claims);
    size_t size = EVP_PKEY_get_size(key_.get());
    std::string signature(size, '\0');
    auto* out = reinterpret_cast<unsigned char*>(signature.data());
    const DigestPtr digest = begin(EVP_DigestSignInit, RSA_PSS_SALTLEN_DIGEST);
    if (!digest || EVP_DigestSign(digest.get(), out, &size, bytes_of(text), text.size()) != 1) {
      return std::nullopt;
    }
    signature.resize(size);
    return text + "." + absl::WebSafeBase64Escape(signature);
  }

  bool verify(const std::string& token) const override {
    const size_t dot = token.rfind('.');
    std::string signature;
    if (!absl::WebSafeBase64Unescape(token.substr(dot + 1), &signature)) return false;
    const DigestPtr digest = begin(EVP_DigestVerifyInit, RSA_PSS_SALTLEN_AUTO);
    return digest && EVP_DigestVerify(digest.get(), bytes_of(signature), signature.size(),
                                      bytes_of(token), dot) == 1;
  }

 private:
  DigestPtr begin(decltype(&EVP_DigestSignInit) init, int salt_length) const {
    DigestPtr digest(EVP_MD_CTX_new());
    const EVP_MD* pss = method_.pss_digest != nullptr ? method_.pss_digest() : nullptr;
    EVP_PKEY_CTX* context = nullptr;
    if (!digest || init(digest.get(), &context, pss, nullptr, key_.get()) != 1) return nullptr;
    if (pss != nullptr && (EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_PSS_PADDING) <= 0 ||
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

absl::StatusOr<std::string> public_pem(const EVP_PKEY* key) {
  const BioPtr out(BIO_new(BIO_s_mem()));
  if (!out || PEM_write_bio_PUBKEY(out.get(), key) != 1) {
    return absl::InternalError("OpenSSL cannot encode the public key");
  }
  char* data = nullptr;
  const auto size = static_cast<size_t>(BIO_get_mem_data(out.get(), &data));
  return std::string(data, size);
}

}  // namespace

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
    return std::make_unique<LibjwtSigner>(method->algorithm, secret, secret);
  }
  KEELSON_ASSIGN_OR_RETURN(KeyPtr key, read_key_pair(options));
  if (EVP_PKEY_is_a(key.get(), method->key_type) != 1) {
    return absl::InvalidArgumentError(name + " needs an " + method->key_type + " key");
  }
  if (method->curve_bits != 0 && EVP_PKEY_get_bits(key.get()) != method->curve_bits) {
    return absl::InvalidArgumentError(name + " needs the curve P-" +
                                      std::to_string(method->curve_bits));
  }
  if (method->algorithm == JWT_ALG_INVAL)
    return std::make_unique<OpenSslSigner>(*method, std::move(key));
  KEELSON_ASSIGN_OR_RETURN(std::string verify_key, public_pem(key.get()));
  return std::make_unique<LibjwtSigner>(method->algorithm, options.private_key,
                                        std::move(verify_key));
}

}  // namespace keelson::auth
