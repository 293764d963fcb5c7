// Passes messages, snapshots and network events from peers to the log thread.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>

#include "backends/native/replication/received_snapshot.h"
#include "raft/node/network.h"
#include "raft/node/node.h"

namespace keelson::native {

// Thread-safe.
class PeerReceiver final : public node::Inbound {
 public:
  // Called on the log thread.
  struct Callbacks {
    std::function<node::Node&()> node;
    std::function<void(MemberId, Index, bool)> snapshot_sent;
    std::function<void()> removed;
  };
  PeerReceiver(const ReceivingParts& parts, node::Inbox& inbox, Callbacks callbacks)
      : parts_(parts), inbox_(inbox), callbacks_(std::move(callbacks)) {}

  void on_message(core::Message message) override;
  std::unique_ptr<node::IncomingSnapshot> on_snapshot(core::Message message) override;
  void on_unreachable(MemberId member) override;
  void on_snapshot_sent(MemberId member, Index index, bool succeeded) override;
  void on_removed() override;
  // Drops everything that arrives from now on.
  void close() { closed_ = true; }

 private:
  void deliver(core::Message message);

  const ReceivingParts parts_;
  node::Inbox& inbox_;
  const Callbacks callbacks_;
  std::atomic<bool> closed_{false};
};

}  // namespace keelson::native
