#include "tests/support/raft_member.h"

#include <algorithm>
#include <utility>

#include "raft/core/codec.h"

namespace keelson::tests {

using core::ConfChangeType;

namespace {
// A store refuses what its rules forbid, on all members alike: null.
const core::ConfChange* accepted(const core::Members& members, const core::ConfChange& change) {
  const bool adds = change.type != ConfChangeType::kRemoveNode;
  if (adds ? members.is_voter(change.node) : !members.contains(change.node)) return nullptr;
  return members.sole_voter(change.node) ? nullptr : &change;
}
}  // namespace

core::Entry text_entry(std::string text) {
  auto owner = std::make_shared<std::string>(std::move(text));
  core::Entry out;
  out.data = *owner;
  out.owner = std::move(owner);
  return out;
}

core::Entry change_entry(std::string_view what, MemberId member) {
  core::ConfChange change;
  change.type = what == "remove"    ? ConfChangeType::kRemoveNode
                : what == "learner" ? ConfChangeType::kAddLearnerNode
                                    : ConfChangeType::kAddNode;
  change.node = member;
  std::string bytes;
  core::encode(change, bytes);
  core::Entry out = text_entry(std::move(bytes));
  out.type = core::EntryType::kConfChange;
  return out;
}

RaftDisk bootstrapped_disk(uint64_t members) {
  RaftDisk out;
  for (uint64_t id = 1; id <= members; ++id) {
    core::Entry entry = change_entry("add", MemberId(id));
    entry.term = Term(1);
    entry.index = Index(id);
    out.entries.push_back(std::move(entry));
  }
  out.state = {Term(1), MemberId(), Index(members)};
  out.synced_commit = Index(members);
  return out;
}

RaftMember::RaftMember(const core::Config& config, RaftDisk disk, RaftWorld& world)
    : config_(config), world_(world), disk_(std::move(disk)) {
  world_.witness.knows(config_.self, disk_);
}

void RaftMember::start() {
  applied_ = committed_ = disk_.store;
  raft_.emplace(config_, disk_.restored(world_.witness.members_at(disk_.store)), world_.timeouts);
  disk_.synced_commit = raft_->commit();  // as its state, store or log prove
  world_.witness.starts(*raft_);
  turn();
}

void RaftMember::crash(bool luck) {
  while (luck && !saves_.empty() && world_.random.chance(50)) {
    disk_.save(saves_.front());
    saves_.pop_front();
  }
  if (luck && !saves_.empty()) disk_.save_partly(saves_.front(), world_.random);
  disk_.crash(luck ? std::min(applied_, raft_->saved_index()) : Index(),
              luck ? &world_.random : nullptr);
  saves_.clear();
  asked_.clear();
  ready_.clear();
  raft_.reset();
}

void RaftMember::turn() {
  world_.witness.sees(*raft_);
  if (!world_.witness.complaint().empty()) return;
  core::Output output = raft_->output();
  if (!output.fatal_error.empty()) {
    fault_ = output.fatal_error;
    return crash(true);
  }
  world_.witness.gives(*raft_, output);
  for (core::Message& message : std::exchange(output.messages, {})) {
    world_.witness.sends(message);
    world_.send(std::move(message));
  }
  if (output.committed_from <= output.committed_to) {
    if (output.committed_from != committed_.next())
      return world_.witness.complain(id(), "I10: it delivers entries before their snapshot");
    committed_ = output.committed_to;
  }
  for (const core::ReadState& read : output.reads) {
    const auto asked = asked_.find(read.id);
    if (asked == asked_.end()) continue;
    if (read.index < asked->second) {
      world_.witness.complain(id(), "I15: a read may miss what was applied before it");
    }
    asked_.erase(asked);
    ready_[read.id] = read.index;
  }
  answer_reads();
  if (!output.needs_save() && saves_.empty()) return saved(output);
  if (output.needs_save() || !output.messages_after_save.empty())
    saves_.push_back(std::move(output));
}

void RaftMember::take(const core::Message& message) {
  const Index commit = raft_->commit();
  raft_->step(message);
  world_.witness.takes(*raft_, message, commit);
  turn();
}

void RaftMember::saved(const core::Output& output) {
  raft_->report_saved(output.mark);
  for (const core::Message& reply : output.messages_after_save) {
    world_.witness.sends(reply);
    world_.send(reply);
  }
}

void RaftMember::end_save() {
  const core::Output output = std::move(saves_.front());
  saves_.pop_front();
  if (output.state && output.state->commit < disk_.state.commit)
    world_.witness.complain(id(), "I6: its saved commit index decreases");
  disk_.save(output);
  if (output.snapshot) {
    applied_ = std::max(applied_, output.snapshot->index);
    committed_ = std::max(committed_, applied_);
  }
  saved(output);
  for (; !saves_.empty() && !saves_.front().needs_save(); saves_.pop_front()) saved(saves_.front());
  turn();
}

void RaftMember::apply(uint64_t most) {
  for (; most > 0 && applying(); --most) {
    const core::Entry entry = raft_->log().at(applied_.next());
    if (entry.type == core::EntryType::kConfChange) {
      core::ConfChange change;
      core::decode(entry.data, change);
      raft_->apply_conf_change(accepted(raft_->members(), change));
    }
    applied_ = entry.index;
    world_.witness.applies(id(), entry, raft_->members());
  }
  raft_->report_applied(applied_);
  answer_reads();
  turn();
}

void RaftMember::compact(Index index) {
  index = std::min(index, raft_->saved_index());
  disk_.store = std::max(disk_.store, std::min(applied_, raft_->saved_index()));
  disk_.compact(index);
  raft_->compact_log(index);
}

void RaftMember::read(uint64_t id) {
  const Index floor = world_.witness.applied();
  if (raft_->read_index(id)) asked_[id] = floor;
}

void RaftMember::answer_reads() {
  for (auto read = ready_.begin(); read != ready_.end();) {
    if (read->second > applied_) {
      ++read;
      continue;
    }
    if (world_.read_done) world_.read_done(this->id(), read->first);
    read = ready_.erase(read);
  }
}

core::Snapshot RaftMember::snapshot() const {
  core::Snapshot out;
  out.index = applied_;
  out.term = raft_->log().term(applied_).value_or(Term());
  out.members = raft_->members().state();
  return out;
}

}  // namespace keelson::tests
