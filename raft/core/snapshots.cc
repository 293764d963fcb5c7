// Snapshots and entries from disk, for followers that need entries which the leader has compacted.

#include <algorithm>

#include "api/base/check.h"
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

void Raft::set_stored_entries(MemberId member, std::optional<Index> after) {
  Leader* leader = std::get_if<Leader>(&role_);
  if (leader != nullptr && leader->peers.contains(member)) {
    leader->peers.at(member).set_stored_entries(after);
  }
}

void Raft::send_stored_entries(MemberId member, const Log& stored) {
  Leader* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr || !leader->peers.contains(member)) return;
  Progress& peer = leader->peers.at(member);
  const Index last = stored.last().index;
  if (peer.next() <= stored.before().index || peer.next() > last.next()) return;
  KEELSON_CHECK(stored.size() == 0 || last <= commit_, "stored entries must be committed");
  while (peer.should_send_append(last, commit_))
    send(peer.make_append(member, stored, config_.append_bytes, commit_));
}

}  // namespace keelson::core
