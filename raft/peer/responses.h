// Short HTTP responses to peers, in etcd's format. Thread-safe.
#pragma once

#include <string>
#include <string_view>

#include "api/base/http_stream.h"
#include "api/base/ids.h"

namespace keelson::peer {

// A plain-text response that ends with a newline, as all errors do.
base::HttpResponse text_response(int status, std::string_view text);
// Sends a complete response to a request under /raft. `text` is empty for status 204.
void send_response(base::HttpAnswer& responder, ClusterId cluster, int status,
                   std::string_view text = "");

}  // namespace keelson::peer
