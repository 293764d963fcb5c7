// The HTTP handlers under /raft: streams, single messages and snapshots. Status codes, error texts
// and the order of the checks match etcd's.
#pragma once

#include <atomic>
#include <memory>

#include "api/base/http_stream.h"
#include "raft/peer/peer_set.h"
#include "raft/peer/snapshot_receiver.h"

namespace keelson::peer {

// Runs on I/O threads.
class RaftHandlers {
 public:
  RaftHandlers(const Context& context, PeerSet& peers, base::Threads& threads)
      : context_(context), peers_(peers), snapshots_(context, peers, threads) {}

  // Returns null for an unknown path.
  base::HttpStreamHandler route(const base::HttpRequest& head);
  void stop() { snapshots_.stop(); }

 private:
  using Receiver = std::unique_ptr<base::HttpReceiver>;
  using Responder = std::shared_ptr<base::HttpAnswer>;

  // These return null after rejecting the request.
  Receiver handle_stream(const base::HttpRequest& head, const Responder& responder);
  Receiver handle_message(const base::HttpRequest& head, const Responder& responder);
  Receiver handle_snapshot(const base::HttpRequest& head, const Responder& responder);
  bool reject_if_invalid(const base::HttpRequest& head, std::string_view method,
                         base::HttpAnswer& responder);
  void register_sender(const base::HttpRequest& head);

  const Context& context_;
  PeerSet& peers_;
  SnapshotReceiver snapshots_;
  // Bytes of all posted messages that are still being read; they share one limit.
  const std::shared_ptr<std::atomic<size_t>> posted_bytes_ =
      std::make_shared<std::atomic<size_t>>(0);
};

}  // namespace keelson::peer
