#include "tests/support/raft_witness.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

#include "raft/core/invariants.h"
#include "tests/support/raft_log_rules.h"

namespace keelson::tests {

using core::Position;

namespace {
uint64_t hash_of(const core::Entry& entry) {
  return std::hash<std::string_view>()(entry.data) * 4 + static_cast<uint64_t>(entry.type);
}
}  // namespace

void RaftWitness::complain(MemberId member, const std::string& what) {
  if (complaint_.empty()) complaint_ = "member " + std::to_string(member.value()) + ": " + what;
}

void RaftWitness::starts(const core::Raft& raft) {
  known_[raft.config().self] = {raft.term(), raft.vote(), raft.log().before().index, {}, false};
  sees(raft);
}

void RaftWitness::sees(const core::Raft& raft) {
  const MemberId self = raft.config().self;
  if (const char* broken = core::violated_invariant(raft)) return complain(self, broken);
  Known& known = known_[self];
  const Index last = raft.log().last().index;
  if (last != known.last || raft.commit() != known.commit || raft.term() != known.term) {
    if (const char* broken = violated_log_invariant(raft)) return complain(self, broken);
  }
  check_steps(raft, known);
  const bool leads = raft.role() == core::Role::kLeader;
  if (leads && !(known.leads && known.term == raft.term())) check_leader(raft);
  if (raft.commit() > known.commit) check_commit(raft, known.commit);
  if (raft.members() != members_at(raft.applied_index())) {
    complain(self, "I14: the members are not those of the applied log");
  }
  known = {raft.term(), raft.vote(), raft.commit(), last, leads};
}

void RaftWitness::check_steps(const core::Raft& raft, const Known& known) {
  const MemberId self = raft.config().self;
  const bool same_term = raft.term() == known.term;
  if (raft.term() < known.term) complain(self, "I6: its term falls");
  if (raft.commit() < known.commit) complain(self, "I6: its commit falls");
  if (same_term && known.vote != MemberId() && raft.vote() != known.vote) {
    complain(self, "I6: it gives two votes in a term");
  }
  if (known.leads && raft.role() == core::Role::kLeader && raft.log().last().index < known.last) {
    complain(self, "I6: it leads and takes something out of its log");
  }
}

void RaftWitness::check_leader(const core::Raft& raft) {
  const MemberId self = raft.config().self;
  const auto [leader, first] = leaders_.emplace(raft.term(), self);
  if (!first && leader->second != self) complain(self, "I7: a term has two leaders");
  // A later term may have begun already, and have committed what this leader need not have.
  size_t known = committed_.size();
  while (known > 0 && committed_[known - 1].by >= raft.term()) --known;
  if (known <= raft.log().before().index.value()) return;
  if (!raft.log().matches({Index(known), committed_[known - 1].term})) {
    complain(self, "I9: it leads without an entry that is committed");
  }
}

void RaftWitness::check_commit(const core::Raft& raft, Index known) {
  const MemberId self = raft.config().self;
  const core::Log& log = raft.log();
  for (Index i = std::max(known, log.before().index); i <= raft.commit(); i = i.next()) {
    if (i == Index()) continue;
    const Term term = log.term(i).value_or(Term());
    if (i <= committed()) {
      if (committed_[i.value() - 1].term == term) continue;
      return complain(self, "I10: another entry is committed at " + std::to_string(i.value()));
    }
    if (i != committed().next()) return complain(self, "I10: nobody committed what it has");
    committed_.push_back({term, raft.term()});
  }
  const Position commit{raft.commit(), log.term(raft.commit()).value_or(Term())};
  if (raft.role() == core::Role::kLeader && commit.term != raft.term()) {
    complain(self, "I11: it commits by an entry of an earlier term");
  }
  if (raft.role() != core::Role::kLeader || raft.commit() < committed()) return;
  const auto on_disk = std::ranges::count_if(raft.members().voters(), [&](MemberId id) {
    const auto disk = disks_.find(id);
    return disk != disks_.end() && disk->second->has(commit);
  });
  if (static_cast<size_t>(on_disk) < raft.members().quorum()) {
    complain(self, "I12: it commits what no quorum has on disk");
  }
}

void RaftWitness::gives(const core::Raft& raft, const core::Output& output) {
  for (const core::Entry& entry : output.entries) {
    if (contents_.size() < entry.index.value()) contents_.resize(entry.index.value());
    const Index before(entry.index.value() - 1);
    const Content content{raft.log().term(before).value_or(Term()), hash_of(entry)};
    const auto [there, first] = contents_[before.value()].emplace(entry.term, content);
    if (!first && (there->second.before != content.before || there->second.hash != content.hash)) {
      complain(raft.config().self, "I8: two entries have index " +
                                       std::to_string(entry.index.value()) + " and term " +
                                       std::to_string(entry.term.value()));
    }
  }
}

void RaftWitness::sends(const core::Message& message) {
  using core::MessageType;
  const auto found = disks_.find(message.from);
  if (found == disks_.end() || found->second->state.term > message.term) return;
  const RaftDisk& disk = *found->second;
  const bool asks = message.type == MessageType::kVote;
  if (asks || (message.type == MessageType::kVoteResponse && !message.reject)) {
    const MemberId vote = asks ? message.from : message.to;
    if (disk.state.term != message.term || disk.state.vote != vote) {
      complain(message.from, "I13: a vote leaves before it is on disk");
    }
    if (asks && disk.last().index < message.index) {
      complain(message.from, "I13: it asks for votes with entries that are not on disk");
    }
  }
  if (message.type == MessageType::kAppendResponse && !message.reject &&
      message.index > (disk.state.term == message.term ? disk.last().index : disk.synced_commit)) {
    complain(message.from, "I13: it acknowledges what is not on disk");
  }
}

void RaftWitness::takes(const core::Raft& raft, const core::Message& message, Index commit) {
  if (message.type != core::MessageType::kAppend || raft.commit() == commit) return;
  if (raft.commit().value() > message.index.value() + message.entries.size()) {
    complain(raft.config().self, "I16: it commits what it did not compare with its leader");
  }
}

void RaftWitness::applies(MemberId member, const core::Entry& entry, const core::Members& after) {
  const uint64_t at = entry.index.value();
  if (at > committed_.size() || committed_[at - 1].term != entry.term) {
    return complain(member, "I10: it applies what is not committed");
  }
  if (at <= contents_.size()) {
    const auto& known = contents_[at - 1];
    const auto content = known.find(entry.term);
    if (content != known.end() && content->second.hash != hash_of(entry)) {
      return complain(member, "I10: it applies another entry than others");
    }
  }
  if (entry.type != core::EntryType::kNormal && disks_[member]->synced_commit < entry.index) {
    return complain(member, "I17: it applies a change of the members that it may forget");
  }
  if (entry.index <= applied_) return;
  applied_ = entry.index;
  if (std::prev(members_.end())->second != after) members_[entry.index] = after;
}

core::Members RaftWitness::members_at(Index index) const {
  return std::prev(members_.upper_bound(index))->second;
}

}  // namespace keelson::tests
