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
  return std::make_unique<ReceivedSnapshot>(
      parts_, std::move(message), [this](core::Message received) { deliver(std::move(received)); });
}

void PeerReceiver::deliver(core::Message message) {
  if (!closed_) inbox_.receive(std::move(message));
}

void PeerReceiver::on_unreachable(MemberId member) {
  if (closed_) return;
  inbox_.run([this, member] { callbacks_.node().report_unreachable(member); });
}

void PeerReceiver::on_snapshot_sent(MemberId member, Index index, bool succeeded) {
  if (closed_) return;
  inbox_.run([=, this] { callbacks_.snapshot_sent(member, index, succeeded); });
}

void PeerReceiver::on_removed() {
  if (closed_) return;
  inbox_.run([this] { callbacks_.removed(); });
}

}  // namespace keelson::native
