// Asks members something besides Raft: who is in the cluster, which version they have, and what
// only the leader can do, such as keeping a lease alive. docs/formats/peer_protocol.md lists the
// pages.
#pragma once

#include <string>
#include <vector>

#include "api/base/http_client.h"

namespace keelson::peer {

struct Question {
  std::string method = "GET", path;
  base::Metadata headers = {};
  std::string body = {};
  base::Duration patience = std::chrono::seconds(5);  // with each URL, before it answers
  size_t max_response_bytes = size_t{1} << 20;        // a longer body is an error
};

// Asks at one URL after another until one answers with a status below 500; else `done` gets what
// came of the last one. `done` runs on an io thread, or on this one if no URL can be asked.
// `client` outlives that.
void ask_one_of(base::HttpClient& client, std::vector<std::string> peer_urls, Question question,
                base::Done<base::HttpResult> done);

}  // namespace keelson::peer
