#include "backends/transfer/objects/sigv4.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include "absl/strings/escaping.h"
#include "absl/time/time.h"
#include "api/base/bytes.h"
#include "api/base/check.h"
#include "backends/transfer/objects/text.h"

namespace keelson::objects {

namespace {

std::string hmac_sha256(std::string_view key, std::string_view message) {
  std::string mac(SHA256_DIGEST_LENGTH, '\0');
  const unsigned char* const result =
      HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
           reinterpret_cast<const unsigned char*>(message.data()), message.size(),
           reinterpret_cast<unsigned char*>(mac.data()), nullptr);
  KEELSON_CHECK(result != nullptr, "OpenSSL has no HMAC-SHA256");
  return mac;
}

}  // namespace

std::string encode_query(const Query& query) {
  std::string text;
  for (const auto& [name, value] : query) {
    text += (text.empty() ? "" : "&") + name + "=" + percent_encode(value);
  }
  return text;
}

std::string sha256_hex(std::string_view bytes) {
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  const int done =
      EVP_Digest(bytes.data(), bytes.size(), reinterpret_cast<unsigned char*>(digest.data()),
                 nullptr, EVP_sha256(), nullptr);
  KEELSON_CHECK(done == 1, "OpenSSL has no SHA-256");
  return base::hex_bytes(digest);
}

std::string md5_base64(std::string_view bytes) {
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  if (EVP_Digest(bytes.data(), bytes.size(), digest, &size, EVP_md5(), nullptr) != 1) {
    ERR_clear_error();
    return "";
  }
  return absl::Base64Escape({reinterpret_cast<const char*>(digest), size});
}

Headers sign(const RequestToSign& request, const Credentials& credentials,
             const std::string& region, base::WallTime now) {
  const std::string timestamp = absl::FormatTime(
      "%Y%m%dT%H%M%SZ", absl::FromUnixNanos(now.since_epoch.count()), absl::UTCTimeZone());
  Headers headers = request.headers;
  headers["x-amz-date"] = timestamp;
  headers["x-amz-content-sha256"] = request.payload_sha256;
  if (!credentials.session_token.empty()) {
    headers["x-amz-security-token"] = credentials.session_token;
  }

  std::string canonical = request.method + "\n" + request.path + "\n" + request.query + "\n";
  std::string names;
  for (const auto& [name, value] : headers) {
    canonical += name + ":" + value + "\n";
    names += (names.empty() ? "" : ";") + name;
  }
  canonical += "\n" + names + "\n" + request.payload_sha256;

  const std::string scope = timestamp.substr(0, 8) + "/" + region + "/s3/aws4_request";
  std::string key = "AWS4" + credentials.secret_access_key;
  for (const std::string_view part : split(scope, '/')) key = hmac_sha256(key, part);
  const std::string signature = base::hex_bytes(hmac_sha256(
      key, "AWS4-HMAC-SHA256\n" + timestamp + "\n" + scope + "\n" + sha256_hex(canonical)));
  headers["authorization"] = "AWS4-HMAC-SHA256 Credential=" + credentials.access_key_id + "/" +
                             scope + ",SignedHeaders=" + names + ",Signature=" + signature;
  return headers;
}

}  // namespace keelson::objects
