// Passes messages, snapshots and network events from peers to the log thread.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>

#include "backends/native/repair/state_fetch.h"
#include "backends/native/replica/log_thread.h"
#include "backends/native/replication/received_snapshot.h"
#include "raft/node/network.h"

namespace keelson::native {

// Thread-safe.
class PeerReceiver final : public node::Inbound {
 public:
  // `log_thread` outlives it. `disk_report` is called on any thread.
  PeerReceiver(const ReceivingParts& parts, LogThread& log_thread,
               std::function<node::DiskReport()> disk_report)
      : parts_(parts),
        log_thread_(log_thread),
        disk_report_(std::move(disk_report)),
        fetch_(parts) {}

  void on_message(core::Message message) override;
  std::unique_ptr<node::IncomingSnapshot> on_snapshot(core::Message message) override;
  void on_unreachable(MemberId member) override;
  void on_snapshot_sent(MemberId member, Index index, bool succeeded) override;
  void on_removed() override;
  bool has_state() override { return has_state_; }
  node::DiskReport disk_report() override { return disk_report_(); }
  void on_state_wanted(MemberId member, Index at_least, base::Done<absl::Status> done) override;
  void on_trial_wanted(Term term, base::Done<absl::Status> done) override;

  StateFetch& fetch() { return fetch_; }
  // Without a state there is no node, so only what fetch() asks for is taken.
  void set_has_state(bool has_state) { has_state_ = has_state; }
  // Drops everything that arrives from now on.
  void close() { closed_ = true; }

 private:
  bool open() const { return !closed_ && has_state_; }
  void deliver(core::Message message);

  const ReceivingParts parts_;
  LogThread& log_thread_;
  const std::function<node::DiskReport()> disk_report_;
  StateFetch fetch_;
  std::atomic<bool> closed_{false}, has_state_{true};
};

}  // namespace keelson::native
