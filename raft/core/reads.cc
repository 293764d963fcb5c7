#include "raft/core/reads.h"

#include <algorithm>
#include <utility>

#include "api/base/bytes.h"

namespace keelson::core {

bool ReadIndexRequest::proves_quorum(const Members& members, MemberId leader,
                                     Term leader_term) const {
  const auto confirms = [&](MemberId id) {
    return id == leader || (id == from && term == leader_term);
  };
  return static_cast<size_t>(std::ranges::count_if(members.voters(), confirms)) >= members.quorum();
}

void PendingReads::add(ReadIndexRequest read, Index commit) {
  ++count_;
  waiting_.push_back({std::move(read), commit});
}

std::string PendingReads::context() const {
  if (waiting_.empty()) return "";
  std::string out(8, '\0');
  base::store_le64(out.data(), count_);
  return out;
}

void PendingReads::record_ack(MemberId member, std::string_view context) {
  if (context.size() != 8) return;
  uint64_t& ack = acks_[member];
  // The value comes from a peer, so do not let it confirm reads that do not exist yet.
  ack = std::max(ack, std::min(base::load_le64(context.data()), count_));
}

std::vector<ConfirmedRead> PendingReads::take_confirmed(const Members& members, MemberId self) {
  std::vector<ConfirmedRead> out;
  if (waiting_.empty()) return out;
  const uint64_t confirmed = members.quorum_value<uint64_t>([&](MemberId id) {
    const auto ack = acks_.find(id);
    return id == self ? count_ : ack == acks_.end() ? 0 : ack->second;
  });
  while (!waiting_.empty() && count_ - waiting_.size() < confirmed) {
    out.push_back(std::move(waiting_.front()));
    waiting_.pop_front();
  }
  return out;
}

}  // namespace keelson::core
