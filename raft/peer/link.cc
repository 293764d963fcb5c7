#include "raft/peer/link.h"

#include <algorithm>
#include <utility>

namespace keelson::peer {
namespace {

// Raft sends one at a time; the one before may just have been reported.
constexpr size_t kMaxSnapshotsPerPeer = 2;

}  // namespace

Link::Link(const Shared& shared, Errands& errands, MemberId member, bool stranger)
    : stranger_(stranger),
      contact_(std::make_shared<Contact>(shared, member)),
      pipeline_(std::make_shared<Pipeline>(contact_)),
      messages_out_(std::make_shared<StreamWriter>(contact_, StreamKind::kMessages)),
      appends_out_(std::make_shared<StreamWriter>(contact_, StreamKind::kAppends)),
      messages_in_(std::make_shared<StreamReader>(contact_, StreamKind::kMessages)),
      appends_in_(std::make_shared<StreamReader>(contact_, StreamKind::kAppends)),
      prober_(std::make_shared<Prober>(contact_)),
      errands_(errands) {}

void Link::send(const core::Message& message) {
  using Taken = StreamWriter::Taken;
  Taken taken = Taken::kNoStream;
  if (message.type == core::MessageType::kAppend) taken = appends_out_->send(message);
  if (taken == Taken::kNoStream) taken = messages_out_->send(message);
  if (taken == Taken::kNoStream) taken = pipeline_->send(message) ? Taken::kYes : Taken::kFull;
  if (taken != Taken::kFull) return;
  contact_->figures.sent_failures.add();
  contact_->shared.gate.node().on_unreachable(contact_->id);
}

void Link::send_snapshot(node::OutgoingSnapshot snapshot) {
  const auto sender = std::make_shared<SnapshotSender>(contact_, std::move(snapshot));
  {
    const base::Lock lock(mutex_);
    std::erase_if(snapshots_, [](const auto& one) { return one.expired(); });
    if (!stopped_ && snapshots_.size() < kMaxSnapshotsPerPeer &&
        errands_.start("snapshot-out", [sender] { sender->run(); })) {
      snapshots_.push_back(sender);
      return;
    }
  }
  contact_->shared.gate.node().on_snapshot_sent(contact_->id, false);
}

base::MonotonicTime Link::tick(base::MonotonicTime now) {
  if (stranger_) return {base::Duration::max()};
  return std::min({messages_in_->tick(now), appends_in_->tick(now), messages_out_->tick(now),
                   appends_out_->tick(now), prober_->tick(now)});
}

void Link::stop() {
  messages_in_->stop();
  appends_in_->stop();
  messages_out_->stop();
  appends_out_->stop();
  pipeline_->stop();
  const base::Lock lock(mutex_);
  stopped_ = true;
  for (const auto& one : snapshots_) {
    if (const auto sender = one.lock()) sender->stop();
  }
}

}  // namespace keelson::peer
