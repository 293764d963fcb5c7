// Sends the store's state to a peer, and gives the store a peer's. Log thread only.
#pragma once

#include "absl/status/status.h"
#include "backends/native/replica/peers.h"
#include "backends/native/replication/catch_up.h"
#include "raft/node/node.h"

namespace keelson::native {

class Snapshots {
 public:
  // The references outlive it.
  Snapshots(const ReplicaParts& parts, const Peers& peers, node::Node& node, CatchUp& catch_up)
      : parts_(parts), peers_(peers), node_(node), catch_up_(catch_up) {}

  // For a follower that needs compacted entries. See node::Application::on_snapshot_needed().
  void send(core::Message message);
  // For a member that repairs its database file. Unavailable if the store, which has applied
  // `applied`, has no state at `at_least` or later. OK once the transfer has begun.
  absl::Status send_for_repair(MemberId to, Index at_least, Index applied);
  // Makes the received snapshot the database file, gives its state to the store, and its membership
  // to `members`. Cancels the snapshots that this member is sending. Blocks. An error is fatal.
  // REQUIRES: the WAL has committed its index.
  absl::Status load(const core::Snapshot& snapshot, LogMembers& members);

 private:
  const ReplicaParts& parts_;
  const Peers& peers_;
  node::Node& node_;
  CatchUp& catch_up_;
};

}  // namespace keelson::native
