// The HTTP client that S3 and STS are called through, as an interface that tests can script.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "api/base/clock.h"

namespace keelson::objects {

// Names are in lower case.
using Headers = std::map<std::string, std::string, std::less<>>;

struct HttpResponse {
  int status = 0;
  Headers headers;
  std::string body;  // unless it went to a sink

  bool succeeded() const { return status >= 200 && status < 300; }
  // "" if absent.
  std::string header(std::string_view name) const {
    const auto found = headers.find(name);
    return found == headers.end() ? "" : found->second;
  }
};

// Takes a response's body in chunks that are not empty. An error ends the request.
using BodySink = std::function<absl::Status(const HttpResponse& head, std::string_view chunk)>;

// A request fails when fewer than `min_bytes` move in either direction for `stall`, not counting
// the time spent in its sink, or when it takes longer than a `total` other than zero.
struct Timeouts {
  base::Duration stall = std::chrono::seconds(20);
  int64_t min_bytes = 16 << 10;
  base::Duration total{0};
};

struct HttpRequest {
  std::string method;
  std::string url;
  Headers headers;
  std::string_view body;  // of PUT and POST
  BodySink sink;          // optional; used only for a 2xx response
  Timeouts timeouts;
  bool direct = false;  // never through a proxy
};

// Thread-safe.
class HttpTransport {
 public:
  virtual ~HttpTransport() = default;
  // Blocks. Does not follow redirects. Fails with Unavailable if another attempt may succeed, with
  // Cancelled after cancel(), and with the sink's error.
  virtual absl::StatusOr<HttpResponse> send(const HttpRequest& request) = 0;
  // Waits between attempts; cancel() ends the wait.
  virtual void pause(base::Duration duration) = 0;
  virtual void cancel() = 0;
  virtual bool cancelled() const = 0;
};

}  // namespace keelson::objects
