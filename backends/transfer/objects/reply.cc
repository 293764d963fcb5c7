#include "backends/transfer/objects/reply.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "backends/transfer/objects/text.h"
#include "backends/transfer/objects/url.h"

namespace keelson::objects {

namespace {

using Code = absl::StatusCode;

constexpr size_t kMaxServerMessageBytes = 400;

struct KnownError {
  std::string_view name;
  Code code;
  std::string_view advice = "";
};

constexpr std::string_view kLockedAdvice =
    "the bucket's retention protects the object: keep backups at least that long; a bucket that "
    "also refuses to replace head.json cannot be used";

constexpr KnownError kKnownErrors[] = {
    // Transient, though their HTTP status is 200 or 4xx at times.
    {"InternalError", Code::kUnavailable},
    {"ServiceUnavailable", Code::kUnavailable},
    {"SlowDown", Code::kUnavailable},
    {"Throttling", Code::kUnavailable},
    {"ThrottlingException", Code::kUnavailable},
    {"KMS.ThrottlingException", Code::kUnavailable},
    {"RequestLimitExceeded", Code::kUnavailable},
    {"BadDigest", Code::kUnavailable},
    {"RequestTimeout", Code::kUnavailable},
    {"OperationAborted", Code::kUnavailable},
    {"IncompleteBody", Code::kUnavailable},
    {"XAmzContentSHA256Mismatch", Code::kUnavailable},
    {"IDPCommunicationError", Code::kUnavailable},

    {"NoSuchBucket", Code::kFailedPrecondition, "create the bucket, or correct the URL"},
    {"NoSuchUpload", Code::kAborted, "another process or a lifecycle rule aborted the upload"},
    {"PreconditionFailed", Code::kAborted, "the object was replaced while it was read"},
    {"RequestTimeTooSkewed", Code::kFailedPrecondition,
     "this machine's clock differs too much from the server's: synchronize it"},
    {"InvalidAccessKeyId", Code::kUnauthenticated, "check the access key ID and the endpoint"},
    {"SignatureDoesNotMatch", Code::kUnauthenticated,
     "check the secret access key, and that no proxy changes the request"},
    {"ExpiredToken", Code::kUnauthenticated, "renew the session token"},
    {"InvalidToken", Code::kUnauthenticated, "check the session token"},
    {"ExpiredTokenException", Code::kUnauthenticated, "renew the web identity token"},
    {"InvalidIdentityToken", Code::kUnauthenticated,
     "check the web identity token's audience and the identity provider"},
    {"AccessDenied", Code::kPermissionDenied, "check the permissions of these credentials"},

    // Servers that refuse to delete a locked object, where S3 adds a delete marker.
    {"ObjectLocked", Code::kPermissionDenied, kLockedAdvice},
    {"ObjectLockedByBucketPolicy", Code::kPermissionDenied, kLockedAdvice},
    {"RetentionPolicyNotMet", Code::kPermissionDenied, kLockedAdvice},
    {"FileImmutable", Code::kPermissionDenied, kLockedAdvice},

    // No space, though their HTTP status is 400 or 403 at times.
    {"QuotaExceeded", Code::kResourceExhausted},
    {"BucketQuotaExceeded", Code::kResourceExhausted},
    {"StorageQuotaExceeded", Code::kResourceExhausted},
    {"InsufficientStorage", Code::kResourceExhausted},
    {"XMinioStorageFull", Code::kResourceExhausted},
    {"XMinioAdminBucketQuotaExceeded", Code::kResourceExhausted},
};

Code code_of_http_status(int status) {
  switch (status) {
    case 401:
      return Code::kUnauthenticated;
    case 403:
      return Code::kPermissionDenied;
    case 408:
    case 429:
    case 500:
    case 502:
    case 503:
    case 504:
      return Code::kUnavailable;
    case 507:
      return Code::kResourceExhausted;
    default:
      return Code::kFailedPrecondition;
  }
}

// The server's text as one short line without secrets.
std::string sanitize(std::string text, const std::vector<std::string_view>& secrets) {
  for (const std::string_view secret : secrets) {
    if (secret.empty()) continue;
    text = absl::StrReplaceAll(text, {{std::string(secret), "[redacted]"}});
    text = absl::StrReplaceAll(text, {{percent_encode(secret), "[redacted]"}});
  }
  text.resize(std::min(text.size(), kMaxServerMessageBytes));
  std::ranges::replace_if(
      text, [](char c) { return !absl::ascii_isprint(c); }, ' ');
  while (text.ends_with('.') || text.ends_with(' ')) text.pop_back();
  return text;
}

// "" unless the request went to the wrong region or endpoint.
std::string location_advice(const HttpResponse& http, const XmlElement& error) {
  const std::string& name = error["Code"].text;
  const bool redirect = http.status >= 300 && http.status < 400;
  if (!redirect && name != "AuthorizationHeaderMalformed" &&
      name != "IllegalLocationConstraintException") {
    return error.name.empty() && http.status == 404 ? "check that the endpoint serves the S3 API"
                                                    : "";
  }
  std::string region = http.header("x-amz-bucket-region");
  if (region.empty()) region = error["Region"].text;
  if (!check_region(region).ok()) return "check the region and the endpoint";
  return "the bucket is in " + region + ": set region=" + region + " in the URL";
}

absl::Status server_error(const HttpResponse& http, const XmlElement& error,
                          const std::vector<std::string_view>& secrets) {
  const std::string& name = error["Code"].text;
  Code code = code_of_http_status(http.status);
  std::string advice = location_advice(http, error);
  const auto* const known = std::ranges::find(kKnownErrors, name, &KnownError::name);
  if (known != std::end(kKnownErrors)) {
    code = known->code;
    advice = known->advice;
  }
  // With these statuses, the quota is one of requests. Callers delete backups to make room.
  if (code == Code::kResourceExhausted && (http.status == 429 || http.status == 503)) {
    code = Code::kUnavailable;
  }
  std::string text = "HTTP " + std::to_string(http.status);
  if (!name.empty()) text += " " + name;
  if (!error["Message"].text.empty()) text += ": " + error["Message"].text;
  return {code, sanitize(std::move(text), secrets) + (advice.empty() ? "" : "; " + advice)};
}

}  // namespace

Reply Reply::failure(absl::Status status) {
  Reply reply;
  reply.status = std::move(status);
  return reply;
}

Reply read_reply(absl::StatusOr<HttpResponse> response, std::string_view root,
                 const std::vector<std::string_view>& secrets) {
  if (!response.ok()) return Reply::failure(response.status());
  Reply reply;
  reply.http = *std::move(response);
  reply.xml = parse_xml(reply.http.body).value_or(XmlElement());
  // STS wraps the error. S3 can send one with status 200, after it has begun to respond.
  const XmlElement& error = reply.xml.name == "Error" ? reply.xml : reply.xml["Error"];
  if (!reply.http.succeeded() || !error.name.empty()) {
    reply.error_code = error["Code"].text;
    reply.status = server_error(reply.http, error, secrets);
  } else if (!root.empty() && reply.xml.name != root) {
    // Retried, because a response that began with white space may have been cut short.
    reply.status = absl::UnavailableError(unexpected_response(root).message());
  }
  return reply;
}

absl::Status container_error(const HttpResponse& http, std::string_view token) {
  const bool transient = code_of_http_status(http.status) == Code::kUnavailable;
  const std::string body = http.body.empty() ? "" : ": " + http.body;
  return {transient ? Code::kUnavailable : Code::kUnauthenticated,
          sanitize("HTTP " + std::to_string(http.status) + body, {token})};
}

absl::Status unexpected_response(std::string_view what) {
  return absl::FailedPreconditionError("the response has no valid " + std::string(what) +
                                       "; check that the endpoint serves the S3 API");
}

}  // namespace keelson::objects
