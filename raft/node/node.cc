#include "raft/node/node.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"

namespace keelson::node {

namespace {
// What is taken in before it is saved: a slow disk may have let much more gather, which is not to
// be copied at once.
constexpr uint64_t kSliceBytes = uint64_t{4} << 20;
constexpr base::MonotonicTime kForever{base::Duration::max()};
}  // namespace

Node::Node(const NodeOptions& options, core::Restored restored, NodeParts parts)
    : options_(options),
      parts_(parts),
      state_(restored.state),
      raft_(options.raft, std::move(restored), parts.random),
      now_(parts.clock.now()),
      ticked_(now_),
      barriers_(parts.random.next(), options.raft.mistake) {
  KEELSON_CHECK(options.raft.self != MemberId(), "a node needs a member ID");
  KEELSON_CHECK(options.tick > base::Duration::zero(), "the heartbeat interval must be positive");
}

bool Node::suspended() const {
  return disk_full() && !raft_.members().sole_voter(raft_.config().self) &&
         options_.raft.mistake != core::Mistake::kFullDiskIgnored;
}

bool Node::alone() const {
  const core::Members& members = raft_.members();
  return raft_.role() == core::Role::kLeader && members.learners().empty() &&
         members.sole_voter(raft_.config().self);
}

std::optional<base::MonotonicTime> Node::wake_at() const {
  if (failed_ || (alone() && !disk_full())) return std::nullopt;
  return ticked_ + options_.tick;
}

void Node::turn(Work& work) {
  now_ = parts_.clock.now();
  // What a leader says comes before the tick that would end one's patience with it.
  take_messages(work.messages);
  tick();
  for (Task& task : work.tasks) std::move(task)();
  work.tasks.clear();
  for (ReadDone& read : work.reads) barriers_.add(std::move(read), now_);
  work.reads.clear();
  offer_held();
  take_proposals(work.proposals);
  settle();
  if (suspended()) [[unlikely]] {
    raft_.resign();
    settle();
    barriers_.expire(kForever);
  }
  expire();
}

void Node::end() {
  failed_ = true;
  for (const Held& held : std::exchange(held_, {})) {
    for (const Proposal& proposal : *held.batch) lost_.unknown.push_back(proposal.id);
  }
  outcomes_.give_up(lost_);
  tell_lost();
  barriers_.expire(kForever);
  for (Transfer& each : std::exchange(transfers_, {})) std::move(each.done)(Transferred::kTooLate);
}

// --- What comes in ---

void Node::take_messages(std::vector<core::Message>& messages) {
  // After forget(), the log exceeds kept_bytes only if none of its entries is applied. Dropping
  // appends then bounds the apply queue; the leader sends them again.
  const auto apply_queue_full = [this] {
    return raft_.log().bytes() > options_.kept_bytes &&
           parts_.owner.applied() < raft_.applied_index();
  };
  bool drop_appends = apply_queue_full();
  for (core::Message& message : messages) {
    if (drop_appends && message.type == core::MessageType::kAppend) continue;
    uint64_t bytes = 0;
    for (const core::Entry& entry : message.entries) bytes += entry.data.size();
    // Without room a message counts as lost: the leader will say it again.
    const bool appends =
        message.type == core::MessageType::kAppend || message.type == core::MessageType::kPropose;
    if (failed_ || !has_room(appends ? message.entries.size() : 0, appends ? bytes : 0)) continue;
    raft_.step(std::move(message));
    if (unsaved_bytes_ < kSliceBytes) continue;
    settle();
    drop_appends = apply_queue_full();
  }
  messages.clear();
}

// After a pause one tick has to do: others may have spoken meanwhile, and are heard first.
void Node::tick() {
  const base::Duration since = now_ - ticked_;
  if (failed_ || since < options_.tick) return;
  ticked_ = since < 2 * options_.tick ? ticked_ + options_.tick : now_;
  if (needed_bytes_ && now_ >= full_until_ && parts_.disk.has_room(1, *needed_bytes_)) {
    needed_bytes_.reset();
  }
  // A tick may start an election, whose winner appends an entry.
  if (!alone() && has_room(1, 0)) raft_.tick();
}

bool Node::has_room(size_t entries, uint64_t bytes) {
  if (suspended()) return false;
  if (!parts_.disk.has_room(unsaved_entries_ + entries, unsaved_bytes_ + bytes)) {
    mark_disk_full(bytes);
    return false;
  }
  unsaved_entries_ += entries;
  unsaved_bytes_ += bytes;
  return true;
}

void Node::mark_disk_full(uint64_t needed_bytes) {
  needed_bytes_ = std::max(needed_bytes, options_.resume_bytes);
}

void Node::no_space_for_snapshot() {
  mark_disk_full(0);
  full_until_ = now_ + 10 * options_.raft.election_ticks * options_.tick;
}

void Node::take_proposals(std::vector<Proposal>& proposals) {
  auto next = proposals.begin();
  while (next != proposals.end()) {
    auto end = next;
    for (uint64_t bytes = 0; end != proposals.end() && bytes < kSliceBytes; ++end) {
      bytes += end->data.size();
    }
    offer(std::make_shared<const std::vector<Proposal>>(std::make_move_iterator(next),
                                                        std::make_move_iterator(end)));
    next = end;
    if (next != proposals.end()) settle();
  }
  proposals.clear();
}

void Node::propose(Proposal proposal) {
  std::vector<Proposal> one;
  one.push_back(std::move(proposal));
  take_proposals(one);
}

void Node::offer(Batch batch) {
  // None overtakes another.
  if (!held_.empty() || !offer_now(batch)) held_.push_back({std::move(batch), now_});
}

void Node::offer_held() {
  size_t taken = 0;
  while (taken < held_.size() && offer_now(held_[taken].batch)) ++taken;
  held_.erase(held_.begin(), held_.begin() + static_cast<ptrdiff_t>(taken));
}

// False: there is no leader to take it.
bool Node::offer_now(const Batch& batch) {
  KEELSON_CHECK(!batch->empty(), "a batch has at least one proposal");
  const Term only_in = batch->front().only_in;
  KEELSON_CHECK(only_in == Term() || batch->size() == 1, "a proposal for one term is not batched");
  const bool too_late = raft_.role() != core::Role::kLeader || raft_.term() != only_in;
  if (only_in != Term() && too_late) [[unlikely]] {
    lost_.refused.push_back(batch->front().id);
    return true;
  }
  std::vector<core::Entry> entries;
  entries.reserve(batch->size());
  uint64_t bytes = 0;
  for (const Proposal& proposal : *batch) {
    core::Entry& entry = entries.emplace_back();
    entry.type = proposal.type;
    entry.data = proposal.data;
    entry.owner = batch;
    bytes += proposal.data.size();
  }
  const bool leads = raft_.role() == core::Role::kLeader;
  if (failed_ || suspended() || (leads && !has_room(batch->size(), bytes))) {
    for (const Proposal& proposal : *batch) lost_.refused.push_back(proposal.id);
    return true;
  }
  std::vector<core::Entry> sent;
  if (!leads) sent = entries;
  const core::Proposed result = raft_.propose(std::move(entries));
  if (result.how == core::Proposed::How::kRefused) return false;
  Index index = result.first;
  for (size_t i = 0; i < batch->size(); ++i, index = index.next()) {
    const ProposalId id = (*batch)[i].id;
    if (id == 0) continue;
    if (leads) {
      outcomes_.appended(index, raft_.term(), id);
    } else {
      outcomes_.forwarded(std::move(sent[i]), id, now_);
    }
  }
  return true;
}

void Node::transfer(MemberId to, base::Done<Transferred> done) {
  if (raft_.role() != core::Role::kLeader) return std::move(done)(Transferred::kNotLeader);
  if (to == raft_.config().self) return std::move(done)(Transferred::kDone);
  if (!raft_.transfer(to)) return std::move(done)(Transferred::kNoVoter);
  transfers_.push_back({to, now_, std::move(done)});
}

// --- What Raft says ---

void Node::settle() {
  do {
    barriers_.ask(raft_, now_);
  } while (advance());
  unsaved_entries_ = 0;
  unsaved_bytes_ = 0;
  tell_lost();
  if (failed_) return;
  tell_leadership();
  end_transfers();
  forget();
}

// The duties of core::Output. What is committed was saved before, so those who wait for it do not
// wait for the disk once more. False: there were none, so no others follow.
bool Node::advance() {
  if (failed_) return false;
  core::Output output = raft_.output();
  if (!output.fault.empty()) {
    fail(output.fault);
    return false;
  }
  const bool saves = output.saves(), sends = !output.messages.empty() || !output.replies.empty();
  send(std::move(output.messages));
  const bool applies = output.committed_from <= output.committed_to;
  if (applies) hand_out(output.committed_from, output.committed_to);
  for (const core::ReadReady& ready : output.reads) barriers_.answer(ready);
  if (saves && !save(output)) {
    fail("");
    return false;
  }
  send(std::move(output.replies));
  return saves || sends || applies || !output.reads.empty();
}

bool Node::save(core::Output& output) {
  KEELSON_CHECK(!output.state || output.state->term >= state_.term, "the saved term never falls");
  if (output.state) state_ = *output.state;
  if (output.install && !parts_.owner.install(*output.install, state_)) return false;
  if (!parts_.disk.save(output.entries, state_, output.sync)) return false;
  raft_.saved(output.mark);
  return true;
}

void Node::send(std::vector<core::Message> messages) {
  if (messages.empty()) return;
  for (core::Message& message : messages) {
    if (message.type == core::MessageType::kSnapshot) {
      parts_.owner.on_snapshot_wanted(std::exchange(message, {}));
    }
  }
  std::erase_if(messages, [](const core::Message& message) {
    return message.type == core::MessageType::kNone;
  });
  if (parts_.network != nullptr && !messages.empty()) parts_.network->send(std::move(messages));
}

void Node::hand_out(Index from, Index to) {
  KEELSON_CHECK(to <= raft_.commit(), "only committed entries are applied");
  handing_.clear();
  for (Index index = from; index <= to; index = index.next()) {
    const core::Entry& entry = raft_.log().at(index);
    if (entry.type != core::EntryType::kNormal) [[unlikely]]
      change_members(entry);
    ProposalId id = outcomes_.committed(entry, lost_);
    // A change of the members that came too early has left an empty entry in its place.
    if (id != 0 && entry.data.empty()) [[unlikely]]
      lost_.refused.push_back(std::exchange(id, 0));
    handing_.push_back({&entry, id});
  }
  parts_.owner.on_committed(handing_);
  raft_.applied(to);
}

void Node::change_members(const core::Entry& entry) {
  core::ConfChange change;
  const bool accepted = parts_.owner.accepts(entry, change);
  raft_.change_members(accepted ? &change : nullptr);
}

// --- What others are told ---

void Node::tell_lost() {
  if (lost_.empty()) return;
  std::erase(lost_.refused, 0);
  std::erase(lost_.unknown, 0);
  parts_.owner.on_lost(std::exchange(lost_, {}));
}

void Node::tell_leadership() {
  MemberId leader = raft_.leader();
  if (leader == raft_.config().self && raft_.log().term(raft_.applied_index()) != raft_.term()) {
    leader = MemberId();
  }
  if (leader == told_leader_ && raft_.term() == told_term_) return;
  told_leader_ = leader;
  told_term_ = raft_.term();
  parts_.owner.on_leadership(leader, told_term_);
}

void Node::end_transfers() {
  std::erase_if(transfers_, [this](Transfer& each) {
    const bool done = raft_.leader() == each.to;
    if (done) std::move(each.done)(Transferred::kDone);
    return done;
  });
}

void Node::expire() {
  if (now_.since_start < options_.patience) return;
  const base::MonotonicTime then{now_.since_start - options_.patience};
  barriers_.expire(then);
  outcomes_.expire(then, lost_);
  while (!held_.empty() && held_.front().since < then) {
    for (const Proposal& proposal : *held_.front().batch) lost_.refused.push_back(proposal.id);
    held_.erase(held_.begin());
  }
  std::erase_if(transfers_, [&](Transfer& each) {
    const bool late = each.since < then;
    if (late) std::move(each.done)(Transferred::kTooLate);
    return late;
  });
  tell_lost();
}

// Entries stay until a snapshot could take their place, and for a while longer where a member may
// lag behind.
void Node::forget() {
  const core::Log& log = raft_.log();
  const Index applied = std::min(raft_.applied_index(), parts_.owner.applied());
  const uint64_t kept = alone() ? 0 : options_.kept_entries;
  size_t entries = log.size();
  uint64_t bytes = log.bytes();
  Index last = log.before().index;
  while (last < applied && (entries > kept || bytes > options_.kept_bytes)) {
    last = last.next();
    bytes -= log.at(last).data.size();
    --entries;
  }
  if (last > log.before().index) raft_.compact(last);
}

void Node::fail(const std::string& why) {
  failed_ = true;
  outcomes_.give_up(lost_);
  parts_.owner.on_end(why);
}

}  // namespace keelson::node
