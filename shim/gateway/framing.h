// How JSON messages travel: in HTTP bodies, or in WebSocket messages (websocket.h).
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "api/base/http_stream.h"

namespace keelson::gateway {

// Used on the connection's I/O thread.
class Framing {
 public:
  virtual ~Framing() = default;
  // Appends the JSON text that `bytes` from the client carry.
  virtual void receive(std::string_view bytes, std::string& json) = 0;
  // Sends the next piece of a response message; `last` completes the message.
  virtual void send(std::string json, bool last) = 0;
  // Sends the body as a message, and the status and headers if that is still possible.
  virtual void send_error(base::HttpResponse error) = 0;
  virtual void finish() = 0;
};

// Adds `headers` to the response. `streaming` makes each message a line. `http` outlives the
// result.
std::unique_ptr<Framing> make_http_framing(base::HttpAnswer& http, base::Metadata headers,
                                           bool streaming);

}  // namespace keelson::gateway
