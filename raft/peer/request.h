// HTTP requests to peers outside of Raft: the member list, versions, and operations that only the
// leader can perform, such as renewing a lease. docs/formats/peer_protocol.md lists the endpoints.
#pragma once

#include <string>
#include <vector>

#include "api/base/http_client.h"

namespace keelson::peer {

struct Request {
  std::string method = "GET", path;
  base::Metadata headers = {};
  std::string body = {};
  base::Duration timeout =
      std::chrono::seconds(5);                  // per URL: to connect, and for each read or write
  size_t max_response_bytes = size_t{1} << 20;  // a longer body is an error
};

// Tries each URL in order until one responds with a status below 500. If none does, `done` gets the
// last result. It runs on an I/O thread, or on the calling thread if no URL is valid. `client` must
// stay alive until then.
void request_with_failover(base::HttpClient& client, std::vector<std::string> peer_urls,
                           Request request, base::Done<base::HttpResult> done);

}  // namespace keelson::peer
