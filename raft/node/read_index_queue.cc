#include "raft/node/read_index_queue.h"

#include <chrono>
#include <utility>

#include "api/base/injected_bug.h"
#include "api/base/wake_batch.h"

namespace keelson::node {

namespace {
// The same as etcd's.
constexpr base::Duration kReadIndexRetryInterval = std::chrono::milliseconds(500);
}  // namespace

void ReadIndexQueue::maybe_send_request(core::Raft& raft, base::MonotonicTime now) {
  if (empty()) return;
  const bool retry =
      raft.term() != term_ || raft.leader() != leader_ || now - sent_at_ > kReadIndexRetryInterval;
  if (!in_flight_.empty() && !retry) return;
  if (!raft.read_index(id_ + 1)) return;
  ++id_;
  sent_at_ = now;
  term_ = raft.term();
  leader_ = raft.leader();
  for (PendingRead& read : waiting_) {
    read.request_id = id_;
    in_flight_.push_back(std::move(read));
  }
  waiting_.clear();
}

void ReadIndexQueue::handle_response(const core::ReadState& state) {
  // IDs wrap around, so compare distances from the latest request. An ID from before a restart then
  // looks older than every pending read.
  const uint64_t age = id_ - state.id;
  std::vector<PendingRead> confirmed;
  std::erase_if(in_flight_, [&](PendingRead& read) {
    if (age > id_ - read.request_id &&
        !KEELSON_INJECTED(bug_ == core::InjectedBug::kReadKeptAcrossTerms))
      return false;
    confirmed.push_back(std::move(read));
    return true;
  });
  const base::WakeBatch batch;
  for (PendingRead& read : confirmed) std::move(read.done)(state.index);
}

void ReadIndexQueue::expire(base::MonotonicTime cutoff) {
  for (std::vector<PendingRead>* list : {&in_flight_, &waiting_}) {
    std::vector<PendingRead> expired;
    std::erase_if(*list, [&](PendingRead& read) {
      if (read.since >= cutoff) return false;
      expired.push_back(std::move(read));
      return true;
    });
    for (PendingRead& read : expired) std::move(read.done)(std::nullopt);
  }
}

}  // namespace keelson::node
