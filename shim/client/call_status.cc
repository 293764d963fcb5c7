#include "shim/client/call_status.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_replace.h"
#include "api/base/duration_text.h"
#include "shim/client/make_channel.h"
#include "shim/transport/http/http_exchange.h"

namespace keelson::client {

namespace {

std::optional<std::string> text_after(const std::string& text, std::string_view marker) {
  const size_t at = text.find(marker);
  if (at == std::string::npos) return std::nullopt;
  return text.substr(at + marker.size());
}

// `error` is "CODE: [ipvN:ADDRESS: ]cause".
std::string connect_error(const std::string& error, const Target& target) {
  std::string cause = text_after(error, ": ").value_or(error);
  if (cause.starts_with("ipv")) cause = text_after(cause, ": ").value_or(cause);
  if (const auto reason = text_after(cause, "Failed to connect to remote host: "))
    return *reason == "FD Shutdown" ? "connection timed out" : *reason;
  if (cause == "tcp handshaker shutdown") return "connection timed out";  // by gRPC's other timer
  if (const auto reason = text_after(cause, "verification check failed with error: "))
    return "certificate verification failed: " +
           text_after(*reason, "UNAUTHENTICATED: ").value_or(*reason);
  if (absl::StrContains(cause, "http1.x"))
    return "received an HTTP/1 response; check for a load balancer or proxy without gRPC support";
  // A plaintext server may leave a TLS handshake waiting.
  if (!target.tls && absl::StrContains(cause, "timed out")) return cause;
  return cause + (target.tls ? "; check that the server uses TLS and accepts the client certificate"
                             : "; if the server uses TLS, use https://");
}

}  // namespace

absl::Status call_status(const grpc::Status& status, const Target& target, base::Duration timeout) {
  if (status.ok()) return absl::OkStatus();
  const auto code = static_cast<absl::StatusCode>(status.error_code());
  const std::string message = status.error_message(), prefix = target.address() + ": ";
  if (message.starts_with("failed to connect to all addresses")) {
    const std::string error = text_after(message, "last error: ").value_or(message);
    return {code, "cannot connect to " + prefix + connect_error(error, target)};
  }
  if (message == "Deadline Exceeded")
    return {code, prefix + "no response within " + base::duration_text(timeout)};
  if (message == "No message returned for unary request")
    return absl::UnavailableError(prefix + "malformed response");
  if (message == "Buffers full") {  // the channel's resource quota
    return {code, prefix + "received message larger than max (" +
                      std::to_string(kMaxResponseBytes) + ")"};
  }
  if (int http = 0; absl::SimpleAtoi(
          text_after(message, "Received http2 header with status: ").value_or(""), &http)) {
    return {code, prefix + "not a gRPC response, probably from a load balancer or proxy: HTTP " +
                      std::to_string(http) + " " + std::string(transport::reason_phrase(http))};
  }
  if (message == "No status received")
    return {code, prefix + "not a gRPC response, probably from a load balancer or proxy"};
  if (message == "Stream removed")
    return absl::UnavailableError(prefix + "the call was reset, or this is not a gRPC response");
  if (message.starts_with("Received RST_STREAM") || message == "CANCELLED")
    return absl::UnavailableError(prefix + "the call was reset (" + message + ")");
  return {code,
          prefix + (message.empty() ? "invalid response, or an error without a message" : message) +
              " (gRPC status " + absl::StatusCodeToString(code) + ")"};
}

bool is_etcd_error(const absl::Status& status, std::initializer_list<model::Error> errors) {
  return !status.ok() && std::ranges::any_of(errors, [&](model::Error error) {
    const std::string text(model::text_of(error));
    // The Maintenance service of etcd 3.5 returns auth errors with their internal prefix.
    const std::string internal = absl::StrReplaceAll(text, {{"etcdserver: ", "auth: "}});
    return absl::StrContains(status.message(), text) ||
           absl::StrContains(status.message(), internal);
  });
}

}  // namespace keelson::client
