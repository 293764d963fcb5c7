// JWT options, signatures and claims. compat/access exchanges tokens with etcd.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/evp.h>
#include <openssl/pem.h>

#include <chrono>
#include <string>

#include "absl/strings/escaping.h"
#include "api/base/status.h"
#include "shim/auth/jwt_claims.h"
#include "shim/auth/jwt_signer.h"
#include "shim/os/posix_file.h"

namespace keelson::auth {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;

EVP_PKEY* generate_key(const std::string& method) {
  if (method == "EdDSA") return EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519");
  // A short RSA key is quick to find, and this one is just long enough for PS512.
  if (!method.starts_with("ES")) return EVP_PKEY_Q_keygen(nullptr, nullptr, "RSA", size_t{1152});
  const std::string curve = method == "ES512" ? "P-521" : "P-" + method.substr(2);
  return EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", curve.c_str());
}

TokenOptions with_new_key(const std::string& method) {
  EVP_PKEY* key = generate_key(method);
  BIO* out = BIO_new(BIO_s_mem());
  const auto take = [out] {
    std::string text(BIO_pending(out), '\0');
    BIO_read(out, text.data(), static_cast<int>(text.size()));
    return text;
  };
  TokenOptions options;
  options.sign_method = method;
  PEM_write_bio_PrivateKey(out, key, nullptr, nullptr, 0, nullptr, nullptr);
  options.private_key = take();
  PEM_write_bio_PUBKEY(out, key);
  options.public_key = take();
  BIO_free(out);
  EVP_PKEY_free(key);
  return options;
}

std::string signed_token(const TokenOptions& options, const std::string& user) {
  return JwtSigner::make(options).value()->sign(encode_claims({user, 7, 100s})).value();
}

TEST(Jwt, EveryMethodAcceptsOnlyItsOwnSignature) {
  for (const std::string method : {"HS256", "HS384", "HS512", "RS256", "RS384", "RS512", "PS256",
                                   "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA"}) {
    SCOPED_TRACE(method);
    TokenOptions options = with_new_key(method);
    const std::string ann = signed_token(options, "ann"), root = signed_token(options, "root");
    if (!method.starts_with("HS")) options.private_key.clear();
    const auto verifier = JwtSigner::make(options).value();
    EXPECT_TRUE(verifier->verify(ann));
    EXPECT_EQ(unverified_claims(ann, method, 99s).value().user, "ann");
    EXPECT_FALSE(verifier->verify(root.substr(0, root.rfind('.')) + ann.substr(ann.rfind('.'))));
    EXPECT_FALSE(verifier->verify(signed_token(with_new_key(method), "ann")));
    EXPECT_FALSE(verifier->verify(ann + std::string(4000, 'A')));
    for (const size_t kept : {1, 2, 3, 4, 40}) {
      EXPECT_FALSE(verifier->verify(ann.substr(0, ann.rfind('.') + 1 + kept))) << kept;
    }
  }
}

TEST(Jwt, ThePublicKeyIsNoHmacSecret) {
  const TokenOptions rsa = with_new_key("RS256");
  TokenOptions hmac;
  hmac.sign_method = "HS256";
  hmac.private_key = rsa.public_key;
  const std::string token = signed_token(hmac, "root");
  EXPECT_FALSE(unverified_claims(token, "RS256", 0s));
  EXPECT_FALSE(JwtSigner::make(rsa).value()->verify(token));
}

TEST(Jwt, ChecksTheHeaderAndClaims) {
  const auto accepts = [](const std::string& claims, const char* header = R"({"alg":"HS256"})") {
    const std::string token =
        absl::WebSafeBase64Escape(header) + "." + absl::WebSafeBase64Escape(claims) + ".c2ln";
    return unverified_claims(token, "HS256", 50s).has_value();
  };
  const std::string start = R"({"username":"ann","revision":3)";
  for (const char* rest : {"}", R"(,"exp":51})", R"(,"exp":1e300})", R"(,"nbf":50})"}) {
    EXPECT_TRUE(accepts(start + rest)) << rest;
  }
  for (const char* rest : {"", R"(,"exp":50})", R"(,"exp":"99"})", R"(,"nbf":51})"}) {
    EXPECT_FALSE(accepts(start + rest)) << rest;
  }
  for (const char* header : {R"({"alg":"none"})", R"({"alg":"hs256"})", "{}", "[]", ""}) {
    EXPECT_FALSE(accepts(start + "}", header)) << header;
  }
  EXPECT_FALSE(accepts(R"({"username":"ann"})"));
  EXPECT_FALSE(accepts(R"({"username":1,"revision":3})"));
  EXPECT_FALSE(accepts(start + std::string(8192, ' ') + "}"));
}

TEST(Jwt, KeyErrorsNameTheCause) {
  const auto error_with = [](std::string TokenOptions::*field, const std::string& value) {
    TokenOptions options = with_new_key("ES256");
    options.*field = value;
    return base::error_text(JwtSigner::make(options).status());
  };
  EXPECT_THAT(error_with(&TokenOptions::sign_method, "none"), HasSubstr("sign-method"));
  EXPECT_THAT(error_with(&TokenOptions::sign_method, "RS256"), HasSubstr("RSA key"));
  EXPECT_THAT(error_with(&TokenOptions::sign_method, "ES384"), HasSubstr("P-384"));
  EXPECT_THAT(error_with(&TokenOptions::private_key, "text"), HasSubstr("priv-key"));
  EXPECT_THAT(error_with(&TokenOptions::public_key, "text"), HasSubstr("pub-key"));
  EXPECT_THAT(error_with(&TokenOptions::public_key, with_new_key("ES256").public_key),
              HasSubstr("don't match"));
}

TEST(TokenOptions, FollowEtcdsSyntax) {
  const auto files = os::make_posix_file_system();
  const TokenOptions options = load_token_options("jwt,ttl=1h,pub-key=,x=y", *files).value();
  EXPECT_EQ(options.ttl, 1h);
  EXPECT_THAT(options.unknown, testing::ElementsAre("x"));
  EXPECT_EQ(load_token_options("", *files).value().type, TokenOptions::Type::kNone);
  for (const char* bad :
       {"other", "jwt,ttl", "jwt,ttl=1", "jwt,a=1,a=2", "jwt,pub-key=absent.pem"}) {
    EXPECT_FALSE(load_token_options(bad, *files).ok()) << bad;
  }
}

}  // namespace
}  // namespace keelson::auth
