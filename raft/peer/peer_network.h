// Implements node::Network with etcd's peer protocol (rafthttp over HTTP/1.1), so that Keelson and
// etcd members can form one cluster. See docs/formats/peer_protocol.md.
//
// It opens no sockets itself. It needs the transport's client, and the transport needs its routes,
// so construction and start are separate:
//
//   PeerNetwork network(options, dependencies);
//   server = a server on the peer URLs, with network.routes() and info_handler()
//   network.start(a client of that server, the node);
//
// The client's idle timeout must be at most 4 s, because etcd closes idle connections after 5 s. To
// shut down, call stop() while the node still runs, destroy the transport, then this object.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "api/base/clock.h"
#include "api/base/http_client.h"
#include "api/base/http_stream.h"
#include "api/base/log.h"
#include "api/base/metrics.h"
#include "api/base/threads.h"
#include "raft/node/network.h"
#include "raft/peer/headers.h"
#include "raft/peer/request.h"

namespace keelson::peer {

struct PeerOptions {
  Identity identity;
  // The time allowed to establish a connection. etcd uses one second plus the election timeout.
  base::Duration dial_timeout = std::chrono::seconds(2);
  // Of each read and write. Idle peers send a heartbeat only every 5/3 s.
  base::HttpPatience io_timeouts{std::chrono::seconds(5), std::chrono::seconds(5)};
};

// All must outlive the network.
struct PeerDependencies {
  base::Threads& threads;
  const base::Clock& clock;
  base::Logger& logger;
  base::Registry& metrics;
};

// Thread-safe, except for start() and stop(). Before start() and after stop(), members can be added
// and removed, but messages are dropped.
class PeerNetwork final : public node::Network {
 public:
  PeerNetwork(PeerOptions options, PeerDependencies deps);
  ~PeerNetwork() override;

  // The handlers under /raft, for the server on the peer URLs.
  base::HttpStreamRoutes routes();

  // `client` and `node` must outlive the transport.
  void start(base::HttpClient& client, node::Inbound& node);
  // Cancels work in flight. The node may still be called until the transport is destroyed.
  void stop();
  // For other requests to the peers; valid while this object lives. REQUIRES: start() was called.
  Client client();

  void set_member(MemberId member, std::vector<std::string> peer_urls) override;
  void remove_member(MemberId member) override;
  void send(std::vector<core::Message> messages) override;
  void send_snapshot(node::OutgoingSnapshot snapshot) override;
  void cancel_snapshots() override;
  std::optional<base::MonotonicTime> active_since(MemberId member) override;
  bool accepts_term_bound(MemberId member) override;

 private:
  class Impl;
  const std::unique_ptr<Impl> impl_;
};

}  // namespace keelson::peer
