#include "backends/native/replication/peer_receiver.h"

#include <utility>

#include "backends/native/replica/replica.h"

namespace keelson::native {

void PeerReceiver::on_message(core::Message message) {
  // A snapshot is valid only with its database file, that is, through on_snapshot().
  if (message.type == core::MessageType::kSnapshot) return;
  deliver(std::move(message));
}

std::unique_ptr<node::IncomingSnapshot> PeerReceiver::on_snapshot(core::Message message) {
  if (!message.snapshot) return nullptr;
  if (message.context == node::kRepairContext) return fetch_.on_snapshot(std::move(message));
  if (!has_state_) return nullptr;
  return std::make_unique<ReceivedSnapshot>(
      parts_, std::move(message), [this](core::Message received) { deliver(std::move(received)); });
}

void PeerReceiver::deliver(core::Message message) {
  if (open()) log_thread_.inbox().receive(std::move(message));
}

void PeerReceiver::on_unreachable(MemberId member) {
  if (!open()) return;
  log_thread_.post([member](Replica& replica) { replica.node().report_unreachable(member); });
}

void PeerReceiver::on_snapshot_sent(MemberId member, Index index, bool succeeded) {
  if (!open()) return;
  log_thread_.post(
      [=](Replica& replica) { replica.catch_up().on_snapshot_sent(member, index, succeeded); });
}

void PeerReceiver::on_removed() {
  if (!open()) return;
  log_thread_.post([](Replica& replica) { replica.on_removed(); });
}

void PeerReceiver::on_state_wanted(MemberId member, Index at_least, base::Done<absl::Status> done) {
  if (!open()) return std::move(done)(absl::UnavailableError("this member is not running"));
  log_thread_.post([=, done = std::move(done)](Replica& replica) mutable {
    std::move(done)(replica.send_state(member, at_least));
  });
}

void PeerReceiver::on_trial_wanted(Term term, base::Done<absl::Status> done) {
  if (!open()) return std::move(done)(absl::UnavailableError("this member is not running"));
  log_thread_.post([term, done = std::move(done)](Replica& replica) mutable {
    replica.node().run_trial(term, std::move(done));
  });
}

}  // namespace keelson::native
