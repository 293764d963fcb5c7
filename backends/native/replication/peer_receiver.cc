#include "backends/native/replication/peer_receiver.h"

#include <utility>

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
  if (open()) inbox_.receive(std::move(message));
}

void PeerReceiver::on_unreachable(MemberId member) {
  if (!open()) return;
  inbox_.run([this, member] { callbacks_.node().report_unreachable(member); });
}

void PeerReceiver::on_snapshot_sent(MemberId member, Index index, bool succeeded) {
  if (!open()) return;
  inbox_.run([=, this] { callbacks_.snapshot_sent(member, index, succeeded); });
}

void PeerReceiver::on_removed() {
  if (!open()) return;
  inbox_.run([this] { callbacks_.removed(); });
}

void PeerReceiver::on_state_wanted(MemberId member, Index at_least, base::Done<absl::Status> done) {
  if (!open()) return std::move(done)(absl::UnavailableError("this member is not running"));
  inbox_.run([=, this, done = std::move(done)]() mutable {
    std::move(done)(callbacks_.send_state(member, at_least));
  });
}

}  // namespace keelson::native
