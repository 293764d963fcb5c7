// Asks the peers for their member lists before this member has an identity, and responds to such
// requests until it has a list of its own.
#pragma once

#include <string>
#include <vector>

#include "api/base/http_client.h"
#include "api/model/cluster.h"
#include "backends/native/startup/bootstrap_check.h"

namespace keelson::cluster {

struct PeerReports {
  std::vector<native::PeerReport> reports;  // one for each peer, in their order
  std::vector<std::string> errors;          // "URL: reason" for each URL that gave no member list
  std::string encrypting_url = "";          // of a peer that encrypts at rest; "" if none does
};

// Asks all URLs at once, and blocks until each has responded or timed out. Not on an I/O thread.
PeerReports fetch_peer_reports(base::HttpClient& client, const std::vector<model::Member>& peers);

// The response to every peer request while this member starts. Thread-safe.
base::HttpResponse starting_response(bool has_data);

// Adds to a member list or a starting_response() that this member encrypts at rest. Thread-safe.
void announce_encryption(base::HttpResponse& response);

}  // namespace keelson::cluster
