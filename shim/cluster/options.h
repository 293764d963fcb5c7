// The settings with which a member joins its cluster and talks to its peers. Plain data.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "api/base/clock.h"
#include "api/base/http_stream.h"
#include "api/base/request_timeout.h"
#include "api/model/cluster.h"
#include "shim/transport/server.h"

namespace keelson::cluster {

// The periodic checks of the cluster. An interval of 0 disables its check.
struct CheckOptions {
  bool data_at_start = false;           // --feature-gates=InitialCorruptCheck=true
  base::Duration data_every{0};         // --corrupt-check-time
  base::Duration compactions_every{0};  // --compact-hash-check-time, with its feature gate
  base::Duration downgrade_every{0};    // --downgrade-check-time
  bool upgrade_version = false;         // --upgrade-cluster-version
};

struct Options {
  std::string name;
  std::vector<std::string> peer_urls;          // advertised
  std::vector<model::Member> initial_members;  // from --initial-cluster or discovery
  std::string data_dir;
  bool initialized = false;          // the data directory has a WAL
  bool force_ignores_peers = false;  // --force-new-cluster-ignore-peers
  bool has_encryption_config = false;
  // Whether new values are encrypted at rest. Thread-safe. Empty: never.
  std::function<bool()> encrypts = nullptr;
  size_t max_learners = 1;
  base::Duration election_timeout{0};
  CheckOptions checks;
  transport::ServerOptions transport;
  std::vector<transport::Listen> peer_listeners;
  std::vector<std::string> listen_peer_urls;  // the same addresses, for the log
  transport::TlsOptions peer_tls;             // incoming connections
  transport::ClientTls peer_client_tls;       // outgoing connections
  std::string local_address = {};             // their source IP address; "": the kernel chooses
  base::HttpPatience io_timeouts{std::chrono::seconds(5), std::chrono::seconds(5)};

  base::Duration request_timeout() const { return base::request_timeout(election_timeout); }
};

}  // namespace keelson::cluster
