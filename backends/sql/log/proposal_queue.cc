#include "backends/sql/log/proposal_queue.h"

#include <iterator>
#include <utility>

namespace keelson::sql {

void ProposalQueue::push(std::vector<backends::Proposal> proposals, base::MonotonicTime now) {
  const base::Lock lock(mutex_);
  for (backends::Proposal& proposal : proposals) queue_.push_back({std::move(proposal), now});
  if (std::exchange(waiting_, false)) wake_.notify_one();
}

void ProposalQueue::request(Requests requests) {
  const base::Lock lock(mutex_);
  requests_.read |= requests.read;
  requests_.verify |= requests.verify;
  requests_.reconnect |= requests.reconnect;
  requests_.stop |= requests.stop;
  if (std::exchange(waiting_, false) || requests.stop) wake_.notify_one();
}

ProposalQueue::Requests ProposalQueue::wait(base::Duration timeout) {
  base::Lock lock(mutex_);
  if (queue_.empty() && requests_ == Requests()) {
    waiting_ = true;
    lock.wait_for(wake_, timeout,
                  [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return !waiting_; });
    waiting_ = false;
  }
  return std::exchange(requests_, Requests{.stop = requests_.stop});
}

bool ProposalQueue::sleep(base::Duration time) {
  base::Lock lock(mutex_);
  return !lock.wait_for(wake_, time,
                        [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return requests_.stop; });
}

std::vector<QueuedProposal> ProposalQueue::take(size_t bytes) {
  const base::Lock lock(mutex_);
  auto end = queue_.begin();
  for (size_t taken = 0; end != queue_.end() && taken < bytes; ++end)
    taken += end->proposal.data.size();
  std::vector<QueuedProposal> out(std::move_iterator(queue_.begin()), std::move_iterator(end));
  queue_.erase(queue_.begin(), end);
  return out;
}

bool ProposalQueue::empty() const {
  const base::Lock lock(mutex_);
  return queue_.empty();
}

void ProposalQueue::expire(base::MonotonicTime limit) {
  const base::Lock lock(mutex_);
  for (; !queue_.empty() && queue_.front().since < limit; queue_.pop_front())
    expired_.push_back(queue_.front().proposal.id);
}

std::vector<backends::ProposalId> ProposalQueue::take_expired() {
  const base::Lock lock(mutex_);
  return std::exchange(expired_, {});
}

}  // namespace keelson::sql
