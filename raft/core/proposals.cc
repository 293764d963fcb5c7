// Proposals and ReadIndex requests, local or forwarded by a follower.

#include <memory>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/injected_bug.h"
#include "raft/core/raft.h"

namespace keelson::core {

namespace {
// Wraps the ID of a ReadIndex request in an entry, as etcd does.
Entry read_index_entry(uint64_t id) {
  auto bytes = std::make_shared<std::string>(base::be64(id));
  Entry out;
  out.data = *bytes;
  out.owner = std::move(bytes);
  return out;
}

// Empties the changes that may not follow `last`. Thesis 4.1: two concurrent ones could create
// disjoint quorums. A joint configuration (kConfChangeV2) would crash every etcd member.
void limit_conf_changes(std::vector<Entry>& entries, Index last, Index applied, Index& pending) {
  for (Entry& entry : entries) {
    last = last.next();
    if (entry.type == EntryType::kNormal) [[likely]]
      continue;
    if (pending <= applied && entry.type == EntryType::kConfChange) {
      pending = last;
    } else {
      entry = Entry();
    }
  }
}
}  // namespace

Index Raft::append_as_leader(std::vector<Entry> entries) {
  const Index first = log_.last().index.next();
  for (Entry& entry : entries) {
    entry.term = term_;
    entry.index = log_.last().index.next();
    append(std::move(entry));
  }
  return first;
}

bool Raft::accepts_proposals() const {
  const Leader* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return leader_ != MemberId();
  return leader->transferee == MemberId() && members_.contains(config_.self);
}

ProposeResult Raft::propose(std::vector<Entry> entries, bool term_bound) {
  using Outcome = ProposeResult::Outcome;
  if (!accepts_proposals()) return {Outcome::kDropped, {}};
  Leader* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) {
    Message forward = make_message(MessageType::kPropose, leader_);
    forward.entries = std::move(entries);
    if (term_bound) forward.log_term = term_;
    send(std::move(forward));
    return {Outcome::kForwarded, {}};
  }
  const bool overlaps = KEELSON_INJECTED(has_bug(InjectedBug::kChangesOverlap));
  limit_conf_changes(entries, log_.last().index, overlaps ? Index(UINT64_MAX) : applied_,
                     leader->pending_conf_index);
  return {Outcome::kAppended, append_as_leader(std::move(entries))};
}

void Raft::handle_proposal(Message& message) {
  // As in etcd, the sender is not told if the proposal is dropped.
  const bool leads_its_term = role() == Role::kLeader && message.log_term == term_;
  if (is_term_bound(message) && !leads_its_term &&
      !KEELSON_INJECTED(has_bug(InjectedBug::kProposalOutlivesTerm)))
    return;
  propose(std::move(message.entries));
}

bool Raft::read_index(uint64_t id) {
  if (leader_ == MemberId()) return false;
  if (Leader* leader = std::get_if<Leader>(&role_)) {
    begin_read(*leader, {config_.self, read_index_entry(id)});
    return true;
  }
  Message request = make_message(MessageType::kReadIndex, leader_);
  request.entries.push_back(read_index_entry(id));
  request.log_term = term_;  // an etcd member panics if it has to forward one that has `term` set
  send(std::move(request));
  return true;
}

void Raft::handle_read_index(Message& message) {
  if (Leader* leader = std::get_if<Leader>(&role_)) {
    begin_read(*leader, {message.from, std::move(message.entries.front()), message.log_term});
  }
}

// Thesis 6.4: the commit index is a valid read index only after an entry of this term has committed
// and a quorum has confirmed that this member was still leader when the read arrived.
void Raft::begin_read(Leader& leader, ReadIndexRequest read) {
  if (commit_ < leader.term_start && !KEELSON_INJECTED(has_bug(InjectedBug::kReadBeforeOwnEntry))) {
    leader.deferred_reads.push_back(std::move(read));
  } else if (read.proves_quorum(members_, config_.self, term_) ||
             KEELSON_INJECTED(has_bug(InjectedBug::kReadUnconfirmed))) {
    respond_to_read({std::move(read), commit_});
  } else {
    leader.reads.add(std::move(read), commit_);
  }
}

void Raft::release_confirmed_reads(Leader& leader) {
  for (ConfirmedRead& read : leader.reads.take_confirmed(members_, config_.self))
    respond_to_read(std::move(read));
}

void Raft::respond_to_read(ConfirmedRead read) {
  if (read.read.from == config_.self) {
    output_.reads.push_back({base::load_be64(read.read.request.data.data()), read.index});
    return;
  }
  Message response = make_message(MessageType::kReadIndexResponse, read.read.from);
  response.index = read.index;
  response.entries.push_back(std::move(read.read.request));
  send(std::move(response));
}

void Raft::handle_read_index_response(const Message& message) {
  const std::string_view id = message.entries.front().data;
  if (id.size() == 8) output_.reads.push_back({base::load_be64(id.data()), message.index});
}

}  // namespace keelson::core
