#include "shim/console/messages.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "api/base/status.h"
#include "api/base/text.h"

namespace keelson::console {
namespace {

// Trusted Types make the browser refuse innerHTML and its like, even if a page were to use them.
constexpr const char* kContentSecurityPolicy =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'";

int http_status_of(absl::StatusCode code) {
  switch (code) {
    case absl::StatusCode::kInvalidArgument:
      return 400;
    case absl::StatusCode::kUnauthenticated:
      return 401;
    case absl::StatusCode::kPermissionDenied:
      return 403;
    case absl::StatusCode::kNotFound:
      return 404;
    case absl::StatusCode::kFailedPrecondition:
      return 409;
    case absl::StatusCode::kOutOfRange:
      return 410;
    case absl::StatusCode::kResourceExhausted:
      return 429;
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kDeadlineExceeded:
      return 503;
    default:
      return 500;
  }
}

base::HttpResponse serialize(int status, const Json& body) {
  return make_response(status, "application/json",
                       body.dump(-1, ' ', false, Json::error_handler_t::replace));
}

}  // namespace

absl::StatusOr<std::string> key_parameter(const http::Query& query, std::string_view name) {
  const std::string text = query.first(name);
  std::string key;
  for (std::string_view rest = text; !rest.empty();) {
    const bool hex = rest.size() >= 4 && rest[1] == 'x';
    if (rest.front() != '\\' || rest.starts_with("\\\\")) {
      key.push_back(rest.front());
      rest.remove_prefix(rest.front() == '\\' ? 2 : 1);
    } else if (const auto byte = base::parse_number<uint8_t>(hex ? rest.substr(2, 2) : "", 16)) {
      key.push_back(static_cast<char>(*byte));
      rest.remove_prefix(4);
    } else {
      return absl::InvalidArgumentError("invalid escape in " + std::string(name) +
                                        R"(: write a byte as \xNN and a backslash as \\)");
    }
  }
  return key;
}

absl::StatusOr<int64_t> number_parameter(const http::Query& query, std::string_view name) {
  const std::string text = query.first(name);
  const int64_t number = text.empty() ? 0 : base::parse_number<int64_t>(text).value_or(-1);
  if (number >= 0) return number;
  return absl::InvalidArgumentError(std::string(name) + " must be a number that is not negative");
}

absl::Status store_status(model::Error error) {
  // Abseil's codes are gRPC's.
  return {static_cast<absl::StatusCode>(model::code_of(error)), std::string(model::text_of(error))};
}

base::HttpResponse make_response(int status, std::string_view content_type, std::string body) {
  return {status,
          {{"content-type", std::string(content_type)},
           {"content-security-policy", kContentSecurityPolicy},
           {"x-content-type-options", "nosniff"},
           {"x-frame-options", "DENY"},
           {"cache-control", "no-store"},
           {"referrer-policy", "no-referrer"},
           {"cross-origin-resource-policy", "same-origin"},
           {"cross-origin-opener-policy", "same-origin"}},
          std::move(body)};
}

base::HttpResponse error_response(int status, std::string_view message) {
  base::HttpResponse response = serialize(status, {{"error", message}});
  if (status == 401) response.headers.emplace_back("www-authenticate", "Bearer");
  return response;
}

base::HttpResponse json_response(const JsonOrError& result) {
  if (result.ok()) return serialize(200, *result);
  return error_response(http_status_of(result.status().code()), base::error_text(result.status()));
}

}  // namespace keelson::console
