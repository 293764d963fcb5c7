// Passes messages, snapshots and network events from peers to the log thread.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>

#include "backends/native/repair/state_fetch.h"
#include "backends/native/replication/received_snapshot.h"
#include "raft/node/network.h"
#include "raft/node/node.h"

namespace keelson::native {

// Thread-safe.
class PeerReceiver final : public node::Inbound {
 public:
  // Called on the log thread, except for the last.
  struct Callbacks {
    std::function<node::Node&()> node;
    std::function<void(MemberId, Index, bool)> snapshot_sent;
    std::function<void()> removed;
    std::function<absl::Status(MemberId, Index)> send_state;
    std::function<node::DiskReport()> disk_report;
  };
  PeerReceiver(const ReceivingParts& parts, node::Inbox& inbox, Callbacks callbacks)
      : parts_(parts), inbox_(inbox), callbacks_(std::move(callbacks)), fetch_(parts) {}

  void on_message(core::Message message) override;
  std::unique_ptr<node::IncomingSnapshot> on_snapshot(core::Message message) override;
  void on_unreachable(MemberId member) override;
  void on_snapshot_sent(MemberId member, Index index, bool succeeded) override;
  void on_removed() override;
  bool has_state() override { return has_state_; }
  node::DiskReport disk_report() override { return callbacks_.disk_report(); }
  void on_state_wanted(MemberId member, Index at_least, base::Done<absl::Status> done) override;

  StateFetch& fetch() { return fetch_; }
  // Without a state there is no node, so only what fetch() asks for is taken.
  void set_has_state(bool has_state) { has_state_ = has_state; }
  // Drops everything that arrives from now on.
  void close() { closed_ = true; }

 private:
  bool open() const { return !closed_ && has_state_; }
  void deliver(core::Message message);

  const ReceivingParts parts_;
  node::Inbox& inbox_;
  const Callbacks callbacks_;
  StateFetch fetch_;
  std::atomic<bool> closed_{false}, has_state_{true};
};

}  // namespace keelson::native
