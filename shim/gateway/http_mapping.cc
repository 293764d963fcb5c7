#include "shim/gateway/http_mapping.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "shim/gateway/json_printer.h"
#include "shim/transport/grpc/grpc_wire.h"

namespace keelson::gateway {
namespace {

int http_status(int code) {
  using enum base::grpc::Code;
  switch (code) {
    case kInvalidArgument:
    case kFailedPrecondition:
    case kOutOfRange:
      return 400;
    case kUnauthenticated:
      return 401;
    case kPermissionDenied:
      return 403;
    case kNotFound:
      return 404;
    case kAlreadyExists:
    case kAborted:
      return 409;
    case kResourceExhausted:
      return 429;
    case kCanceled:
      return 499;
    case kUnimplemented:
      return 501;
    case kUnavailable:
      return 503;
    case kDeadlineExceeded:
      return 504;
    default:
      return 500;
  }
}

bool is_printable(std::string_view text) {
  return std::all_of(text.begin(), text.end(), absl::ascii_isprint);
}

}  // namespace

absl::StatusOr<CallHead> make_call_head(const base::HttpRequest& request, base::MonotonicTime now) {
  constexpr std::string_view kPrefix = "grpc-metadata-";
  CallHead head{{{"grpcgateway-accept", "*/*"}}, {request.peer.address, request.peer.tls, ""}, {}};
  for (const auto& [name, value] : request.headers) {
    if (name == "authorization") head.metadata.emplace_back(name, value);
    if (!name.starts_with(kPrefix)) continue;
    if (name.ends_with("-bin")) {
      std::optional<std::string> bytes = transport::base64_decode(value);
      if (!bytes)
        return absl::InvalidArgumentError("invalid binary header " + name +
                                          ": illegal base64 data");
      head.metadata.emplace_back(name.substr(kPrefix.size()), *std::move(bytes));
    } else if (is_printable(value)) {
      head.metadata.emplace_back(name.substr(kPrefix.size()), value);
    }
  }
  const std::string_view text = base::header(request.headers, "grpc-timeout");
  if (text.empty()) return head;
  std::string error;
  const std::optional<base::Duration> timeout = transport::parse_timeout(text, error);
  if (!timeout) return absl::InvalidArgumentError("invalid grpc-timeout: " + std::string(text));
  if (timeout->count() > 0) {
    head.deadline = now + std::min(*timeout, base::Duration::max() - now.since_start);
  }
  return head;
}

transport::Status to_call_status(const absl::Status& status) {
  return {status.raw_code(), std::string(status.message())};
}

base::HttpResponse error_response(const transport::Status& status) {
  base::HttpResponse response{
      http_status(status.code),
      {{"content-type", "application/json"}},
      absl::StrCat(R"({"code":)", status.code, R"(,"message":)", quote_json(status.message), "}")};
  if (status.code == base::grpc::kUnauthenticated && is_printable(status.message)) {
    response.headers.emplace_back("www-authenticate", status.message);
  }
  return response;
}

}  // namespace keelson::gateway
