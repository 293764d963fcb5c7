// Keeps the network's list of peers equal to the membership. Log thread only.
#pragma once

#include "backends/contract/raft_membership.h"
#include "backends/native/entries/log_members.h"
#include "backends/native/replica/replica_parts.h"
#include "raft/core/raft.h"
#include "raft/node/network.h"

namespace keelson::native {

class Peers {
 public:
  // `network` is null if there are no other members, nor can any be added. The references outlive
  // it.
  Peers(const ReplicaParts& parts, const LogMembers& members, node::Network* network)
      : parts_(parts), members_(members), network_(network) {}

  node::Network* network() const { return network_; }
  // The network is about to be destroyed.
  void disconnect() { network_ = nullptr; }
  bool is_connected(MemberId member) const;

  // After a change of one member, and after a start or a snapshot.
  void update(MemberId member);
  void update_all();

  backends::MembersView view(const core::Raft& raft) const;
  // The most up-to-date connected voter that does not decline the leadership. 0 if there is none,
  // or too few voters are connected to elect one. It counts on this member's own vote.
  MemberId electable_successor(const core::Raft& raft) const;

 private:
  void tell_network(MemberId member);
  void save_urls();

  const ReplicaParts& parts_;
  const LogMembers& members_;
  node::Network* network_;
};

}  // namespace keelson::native
