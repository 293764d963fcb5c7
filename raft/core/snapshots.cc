// Snapshots, for followers that need entries which the leader has compacted.

#include <algorithm>

#include "api/base/injected_bug.h"
#include "raft/core/raft.h"

namespace keelson::core {

// Thesis 5.1. The snapshot's data has already been received.
void Raft::handle_snapshot(Message& message) {
  const Snapshot& snapshot = *message.snapshot;
  Message response = make_message(MessageType::kAppendResponse, message.from);
  const Members members(snapshot.members);
  const Position position{snapshot.index, snapshot.term};
  if (snapshot.index <= commit_ || log_.matches(position)) {
    commit_to(snapshot.index);  // the log makes the snapshot unnecessary
  } else if (!members.contains(config_.self)) {
    return;  // taken before this member was added or after it was removed
  } else if (applied_ < applying_) {
    deferred_snapshot_ = std::move(message);
    return;
  } else {
    saved_ = std::min(saved_, commit_);  // only committed entries are known to match
    ++truncations_;
    conf_changes_.clear();
    log_ = Log(position);
    commit_ = applied_ = saving_ = applying_ = snapshot.index;
    if (!KEELSON_INJECTED(has_bug(InjectedBug::kMembersNotRestored))) members_ = members;
    output_.snapshot = std::move(message.snapshot);
  }
  response.index = commit_;
  send_after_save(std::move(response));
}

void Raft::report_snapshot(MemberId member, Index index) {
  Leader* leader = std::get_if<Leader>(&role_);
  if (leader != nullptr && leader->peers.contains(member)) {
    leader->peers.at(member).report_snapshot(index);
  }
}

}  // namespace keelson::core
