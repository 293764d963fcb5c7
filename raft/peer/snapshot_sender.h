// Sends a snapshot as one request, whose body is the Raft message followed by the database file.
#pragma once

#include <memory>

#include "raft/node/network.h"
#include "raft/peer/peer_state.h"

namespace keelson::peer {

// One snapshot transfer to one peer. Thread-safe.
class SnapshotSender {
 public:
  SnapshotSender(std::shared_ptr<PeerState> peer, node::OutgoingSnapshot snapshot);
  ~SnapshotSender();

  // Blocks until the peer has the snapshot or the transfer fails.
  void run();
  // Cancels the transfer, so that run() returns soon.
  void stop();

 private:
  class Body;
  class Receiver;
  base::HttpResult post(const PeerState::Address& address);

  const std::shared_ptr<PeerState> peer_;
  node::OutgoingSnapshot snapshot_;  // used only by run()
  const std::shared_ptr<Body> body_;
};

}  // namespace keelson::peer
