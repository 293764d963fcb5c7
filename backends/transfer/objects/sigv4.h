// AWS Signature Version 4 for S3, with the payload in a single chunk. Thread-safe.
// https://docs.aws.amazon.com/AmazonS3/latest/API/sig-v4-header-based-auth.html
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "api/base/clock.h"
#include "backends/transfer/objects/http.h"

namespace keelson::objects {

struct Credentials {
  std::string access_key_id;
  std::string secret_access_key;
  std::string session_token;  // "" for a long-term key
};

// Parameters, not encoded. Names consist of unreserved characters.
using Query = std::map<std::string, std::string>;

// "a=1&b=", encoded and sorted as the signature requires. Also valid as a form body.
std::string encode_query(const Query& query);

// In lower-case hex.
std::string sha256_hex(std::string_view bytes);

// The value of a Content-MD5 header, or "" if OpenSSL is restricted to FIPS algorithms.
std::string md5_base64(std::string_view bytes);

struct RequestToSign {
  std::string method;
  std::string path;   // percent-encoded, as it is sent
  std::string query;  // from encode_query()
  Headers headers;    // includes host; values have no leading, trailing or repeated spaces
  std::string payload_sha256;
};

// The request's headers, all signed, plus x-amz-date, x-amz-content-sha256, authorization and, for
// temporary credentials, x-amz-security-token.
Headers sign(const RequestToSign& request, const Credentials& credentials,
             const std::string& region, base::WallTime now);

}  // namespace keelson::objects
