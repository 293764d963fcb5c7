#include "raft/peer/message_filter.h"

#include <utility>

namespace keelson::peer {

void MessageFilter::remove(MemberId member) {
  const base::Lock lock(mutex_);
  removed_.insert(member);
}

bool MessageFilter::removed(MemberId member) const {
  const base::Lock lock(mutex_);
  return removed_.contains(member);
}

bool MessageFilter::accepts(const core::Message& message) const {
  return message.to == self_ && !removed(message.from);
}

bool MessageFilter::deliver(core::Message message) {
  if (!accepts(message)) return false;
  // A kSnapshot on this path has no database file, so it is useless.
  if (message.type == core::MessageType::kNone || message.type == core::MessageType::kSnapshot)
    return true;
  node_->on_message(std::move(message));
  return true;
}

}  // namespace keelson::peer
