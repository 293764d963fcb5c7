// Passes incoming messages to the node, rejecting those that are misaddressed or come from removed
// members.
#pragma once

#include "absl/container/flat_hash_set.h"
#include "api/base/ids.h"
#include "api/base/mutex.h"
#include "raft/core/message.h"
#include "raft/node/network.h"

namespace keelson::peer {

// Thread-safe.
class MessageFilter {
 public:
  explicit MessageFilter(MemberId self) : self_(self) {}
  // Must be called before deliver() and node().
  void set_node(node::Inbound& node) { node_ = &node; }

  void remove(MemberId member);
  bool removed(MemberId member) const;
  // Whether the message is addressed to this member and its sender has not been removed.
  bool accepts(const core::Message& message) const;
  // Passes the message to the node, or returns false if accepts() does. Messages of unknown types
  // are silently dropped.
  bool deliver(core::Message message);
  node::Inbound& node() { return *node_; }

 private:
  const MemberId self_;
  node::Inbound* node_ = nullptr;
  mutable base::Mutex mutex_;
  absl::flat_hash_set<MemberId> removed_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::peer
