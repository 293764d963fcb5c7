#include "raft/peer/peer.h"

#include <algorithm>
#include <utility>

namespace keelson::peer {
namespace {

// Raft sends one at a time, but the previous sender may still exist just after reporting.
constexpr size_t kMaxSnapshotsPerPeer = 2;

}  // namespace

Peer::Peer(const Context& context, base::Executor& tasks, MemberId member, bool provisional)
    : provisional_(provisional),
      state_(std::make_shared<PeerState>(context, member)),
      pipeline_(std::make_shared<Pipeline>(state_)),
      messages_out_(std::make_shared<StreamWriter>(state_, StreamKind::kMessages)),
      appends_out_(std::make_shared<StreamWriter>(state_, StreamKind::kAppends)),
      messages_in_(std::make_shared<StreamReader>(state_, StreamKind::kMessages)),
      appends_in_(std::make_shared<StreamReader>(state_, StreamKind::kAppends)),
      prober_(std::make_shared<Prober>(state_)),
      tasks_(tasks) {}

void Peer::send(const core::Message& message) {
  using SendResult = StreamWriter::SendResult;
  SendResult result = SendResult::kNoStream;
  if (message.type == core::MessageType::kAppend) result = appends_out_->send(message);
  if (result == SendResult::kNoStream) result = messages_out_->send(message);
  if (result == SendResult::kNoStream)
    result = pipeline_->send(message) ? SendResult::kQueued : SendResult::kFull;
  if (result != SendResult::kFull) return;
  state_->metrics.sent_failures.add();
  state_->context.filter.node().on_unreachable(state_->id);
}

void Peer::send_snapshot(node::OutgoingSnapshot snapshot) {
  const Index index = snapshot.message.snapshot->index;
  const auto sender = std::make_shared<SnapshotSender>(state_, std::move(snapshot));
  const auto job = [sender, state = state_, index](base::JobStatus status) {
    if (status == base::JobStatus::kRun) return sender->run();
    state->context.filter.node().on_snapshot_sent(state->id, index, false);
  };
  base::Lock lock(mutex_);
  std::erase_if(snapshots_, [](const auto& weak) { return weak.expired(); });
  const bool admitted = !stopped_ && snapshots_.size() < kMaxSnapshotsPerPeer;
  if (admitted) snapshots_.push_back(sender);
  lock.unlock();
  if (!admitted) return job(base::JobStatus::kQueueFull);
  tasks_.post(job);
}

base::MonotonicTime Peer::tick(base::MonotonicTime now) {
  if (provisional_) return {base::Duration::max()};
  return std::min({messages_in_->tick(now), appends_in_->tick(now), messages_out_->tick(now),
                   appends_out_->tick(now), prober_->tick(now)});
}

void Peer::stop() {
  messages_in_->stop();
  appends_in_->stop();
  messages_out_->stop();
  appends_out_->stop();
  pipeline_->stop();
  {
    const base::Lock lock(mutex_);
    stopped_ = true;
  }
  cancel_snapshots();
}

void Peer::cancel_snapshots() {
  const base::Lock lock(mutex_);
  for (const auto& weak : snapshots_) {
    if (const auto sender = weak.lock()) sender->stop();
  }
}

}  // namespace keelson::peer
