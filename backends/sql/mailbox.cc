#include "backends/sql/mailbox.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace keelson::sql {

void Mailbox::push(std::vector<backends::Proposal> proposals, base::MonotonicTime now) {
  std::scoped_lock lock(mutex_);
  for (backends::Proposal& proposal : proposals) queue_.push_back({std::move(proposal), now});
  if (std::exchange(sleeping_, false)) wake_.notify_one();
}

void Mailbox::look() {
  std::scoped_lock lock(mutex_);
  work_.look = true;
  if (std::exchange(sleeping_, false)) wake_.notify_one();
}

void Mailbox::stop() {
  std::scoped_lock lock(mutex_);
  work_.stop = true;
  sleeping_ = false;
  wake_.notify_one();
}

Mailbox::Work Mailbox::wait(base::Duration at_most) {
  std::unique_lock lock(mutex_);
  if (queue_.empty() && !work_.look && !work_.stop) {
    sleeping_ = true;
    wake_.wait_for(lock, at_most, [&] { return !sleeping_; });
    sleeping_ = false;
  }
  return {std::exchange(work_.look, false), work_.stop};
}

bool Mailbox::rest(base::Duration time) {
  std::unique_lock lock(mutex_);
  return !wake_.wait_for(lock, time, [&] { return work_.stop; });
}

std::vector<Queued> Mailbox::take(size_t bytes) {
  std::scoped_lock lock(mutex_);
  auto end = queue_.begin();
  for (size_t held = 0; end != queue_.end() && held < bytes; ++end) {
    held += end->proposal.data.size();
  }
  std::vector<Queued> out(std::move_iterator(queue_.begin()), std::move_iterator(end));
  queue_.erase(queue_.begin(), end);
  return out;
}

bool Mailbox::empty() const {
  std::scoped_lock lock(mutex_);
  return queue_.empty();
}

void Mailbox::drop_old(base::MonotonicTime limit) {
  std::scoped_lock lock(mutex_);
  while (!queue_.empty() && queue_.front().since < limit) {
    dropped_.push_back(queue_.front().proposal.id);
    queue_.pop_front();
  }
}

std::vector<backends::ProposalId> Mailbox::take_dropped() {
  std::scoped_lock lock(mutex_);
  return std::exchange(dropped_, {});
}

Position Mailbox::position() const {
  std::scoped_lock lock(mutex_);
  return position_;
}

void Mailbox::set_position(const Position& position) {
  std::scoped_lock lock(mutex_);
  position_ = position;
}

void Mailbox::contact(base::MonotonicTime now) {
  std::scoped_lock lock(mutex_);
  contact_ = std::max(contact_, now);
}

base::MonotonicTime Mailbox::last_contact() const {
  std::scoped_lock lock(mutex_);
  return contact_;
}

}  // namespace keelson::sql
