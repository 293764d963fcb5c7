// HTTP requests to peers outside of Raft: the member list, versions, and operations that only the
// leader can perform, such as renewing a lease. docs/formats/peer_protocol.md lists the endpoints.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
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

class PeerState;

// An HTTP client, and what a running member knows about its peers. `http` must stay alive until
// each request has ended.
struct Client {
  // Returns the peer that has a URL, or null.
  using FindPeer = std::function<std::shared_ptr<PeerState>(const std::string& url)>;

  Client(base::HttpClient& client, FindPeer find = nullptr)
      : http(client), find_peer(std::move(find)) {}

  base::HttpClient& http;
  FindPeer find_peer;  // null before Raft runs
};

// Tries each URL, the one that worked last first, until one responds with a status below 500. If
// none does, `done` gets the last result. It runs on an I/O thread, or on the calling thread if no
// URL is valid.
void request_with_failover(const Client& client, std::vector<std::string> peer_urls,
                           Request request, base::Done<base::HttpResult> done);

}  // namespace keelson::peer
