// Asking other servers over HTTP.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "api/base/done.h"
#include "api/base/http_stream.h"

namespace keelson::base {

struct HttpTarget {
  std::string host;  // a name or an IP address, without brackets
  uint16_t port = 0;
  bool tls = false;
  bool unix_socket = false;  // connect to the socket file "host:port" in the working directory
};

struct HttpAsk {
  HttpTarget target;
  // Without a `host` header the target's is sent. Length and framing are the transport's.
  HttpRequest request;
  // More of the body comes through the sender; otherwise `request.body` is all of it.
  bool streamed = false;
  // For finding the host, connecting and the TLS handshake together.
  Duration connect_within = std::chrono::seconds(5);
  HttpPatience patience;  // `read` counts once the request is out
};

// Thread-safe. Connections are kept for later requests where both ends allow it. A kept one may
// just have been closed by the other end: then the exchange ends with an error, and whoever may ask
// twice does so; after a moment, for the next attempt may fail as quickly.
class HttpClient {
 public:
  using MakeReceiver = std::function<std::unique_ptr<HttpReceiver>(std::shared_ptr<HttpSender>)>;

  // Exchanges under way go on without it.
  virtual ~HttpClient() = default;
  // Begins an exchange. `make` runs before this returns; the receiver is told of everything else,
  // errors included, on an io thread (on this one once they have ended), possibly before that.
  virtual void open(HttpAsk ask, const MakeReceiver& make) = 0;
};

struct HttpResult {
  std::string error;  // "" if there is an answer, whatever its status
  HttpResponse response;
};

// One request with a small answer. `done` runs on an io thread. An answer whose body is longer than
// `most` bytes is an error.
void ask(HttpClient& client, HttpAsk ask, size_t most, Done<HttpResult> done);

}  // namespace keelson::base
