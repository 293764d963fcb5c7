// Keelson's own requests between members: how a peer's disk is doing, for a snapshot that repairs a
// member, and for a trial election. See docs/formats/peer_protocol.md. Thread-safe; `done` runs on
// an I/O thread.
#pragma once

#include <string>
#include <vector>

#include "api/base/http.h"
#include "api/base/http_client.h"
#include "backends/contract/log.h"
#include "raft/node/network.h"
#include "raft/peer/request.h"

namespace keelson::cluster {

// Passes all other requests to `others`. `inbound` outlives the handler's use.
base::HttpHandler disk_pages(ClusterId cluster, node::Inbound& inbound, base::HttpHandler others);

// As in node::Network.
void ask_about_disk(const peer::Client& client, const backends::Identity& self,
                    const std::vector<std::string>& urls,
                    base::Done<absl::StatusOr<node::DiskReport>> done);
void ask_for_state(const peer::Client& client, const backends::Identity& self,
                   const std::vector<std::string>& urls, Index at_least,
                   base::Done<absl::Status> done);
struct TrialRequest {
  Term term;
  base::Duration timeout;
};
void ask_for_trial(const peer::Client& client, const backends::Identity& self,
                   const std::vector<std::string>& urls, const TrialRequest& trial,
                   base::Done<absl::Status> done);

}  // namespace keelson::cluster
