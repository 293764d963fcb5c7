#include "raft/node/admission.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/base/check.h"

namespace keelson::node {

namespace {

InputFacts facts_of(const core::Message& message) {
  InputFacts facts;
  if (message.type == core::MessageType::kAppend) {
    facts.kind = InputKind::kAppend;
  } else if (message.type == core::MessageType::kPropose) {
    facts.kind = InputKind::kForwardedProposal;
  } else {
    return facts;
  }
  facts.entries = message.entries.size();
  facts.bytes = core::data_bytes(message.entries);
  if (!message.entries.empty())
    facts.changes_members = message.entries.front().type != core::EntryType::kNormal;
  return facts;
}

InputFacts facts_of(const OwnBatch& batch) {
  KEELSON_CHECK(!batch.proposals.empty(), "a batch has at least one proposal");
  const Proposal& first = batch.proposals.front();
  return {.kind = InputKind::kOwnProposal,
          .entries = batch.proposals.size(),
          .bytes = batch.bytes,
          .changes_members = first.type != core::EntryType::kNormal,
          .only_in = first.only_in};
}

}  // namespace

// --- Inputs ---

Ruling Admission::offer(core::Message& message, const MemberFacts& member,
                        base::MonotonicTime now) {
  const InputFacts facts = facts_of(message);
  const Ruling ruling = judge(facts, member, has_to_queue(facts));
  if (ruling.verdict == Verdict::kHold) push(message, facts, now);
  check_invariants();
  return ruling;
}

Ruling Admission::offer(OwnBatch& batch, const MemberFacts& member) {
  const InputFacts facts = facts_of(batch);
  const Ruling ruling = judge(facts, member, has_to_queue(facts));
  if (ruling.verdict == Verdict::kHold) push(batch, facts, batch.since);
  check_invariants();
  return ruling;
}

std::optional<Admission::Released> Admission::release_next(const MemberFacts& member) {
  std::optional<Released> released;
  for (std::deque<Held>* queue : {&appends_, &proposals_}) {
    if (queue->empty()) continue;
    const Ruling ruling = judge(queue->front().facts, member, /*others_wait=*/false);
    if (ruling.verdict == Verdict::kHold) continue;
    released = Released{pop(*queue), ruling};
    break;
  }
  check_invariants();
  return released;
}

void Admission::hold_first(OwnBatch batch) {
  KEELSON_CHECK(batch.is_retry, "A5: only a lost proposal is older than those that wait");
  Held& held = proposals_.emplace_front();
  held.facts = facts_of(batch);
  held.since = batch.since;
  held.input = std::move(batch);
  check_invariants();
}

std::vector<OwnBatch> Admission::expire(base::MonotonicTime cutoff) {
  std::vector<OwnBatch> own;
  for (std::deque<Held>* queue : {&appends_, &proposals_}) {
    while (!queue->empty() && queue->front().since < cutoff) {
      Input input = pop(*queue);
      if (OwnBatch* batch = std::get_if<OwnBatch>(&input)) own.push_back(std::move(*batch));
    }
  }
  check_invariants();
  return own;
}

Ruling Admission::judge(const InputFacts& input, const MemberFacts& member, bool others_wait) {
  const QueueFacts queue{.suspended = suspended(member.sole_voter),
                         .others_wait = others_wait,
                         .queue_full = others_wait && appends_at_limit(),
                         .batch_open = batch_.entries > 0};
  const Ruling by_state = rule_on_state(input, member, queue);
  if (by_state.verdict != Verdict::kAccept) return by_state;
  KEELSON_CHECK(!others_wait, "A5: no input overtakes its queue");
  if (!appends_locally(input, member)) {
    // Forwarding writes nothing. But a message may change the hard state, so the disk is asked.
    if (input.kind == InputKind::kOwnProposal) return by_state;
    return rule_on_space(input.kind, 0, reserve(0, 0));
  }
  const size_t wanted_entries = batch_.entries + input.entries;
  const Ruling by_space =
      rule_on_space(input.kind, input.entries, reserve(input.entries, input.bytes));
  if (by_space.verdict == Verdict::kAccept)
    KEELSON_CHECK(batch_.entries == wanted_entries, "A6: accepted entries have their space");
  return by_space;
}

// --- The queues ---

std::deque<Admission::Held>& Admission::queue_of(InputKind kind) {
  KEELSON_CHECK(kind != InputKind::kControl, "heartbeats and votes have no queue");
  return kind == InputKind::kAppend ? appends_ : proposals_;
}

bool Admission::has_to_queue(const InputFacts& input) {
  if (input.kind == InputKind::kControl) return false;
  // An empty entry must be able to test the followers' disks while a large proposal waits for room.
  const bool is_empty_entry = input.kind == InputKind::kOwnProposal && input.bytes == 0;
  if (is_empty_entry) return false;
  return !queue_of(input.kind).empty();
}

// The oldest does not count, so that an append of any size can be followed by others.
bool Admission::appends_at_limit() const {
  if (appends_.empty()) return false;
  return append_bytes_ - appends_.front().facts.bytes > limits_.held_append_bytes;
}

template <class T>
void Admission::push(T& input, const InputFacts& facts, base::MonotonicTime since) {
  if (facts.kind == InputKind::kAppend) append_bytes_ += facts.bytes;
  Held& held = queue_of(facts.kind).emplace_back();
  held.input = std::move(input);
  held.facts = facts;
  held.since = since;
}

Admission::Input Admission::pop(std::deque<Held>& queue) {
  Held& oldest = queue.front();
  if (oldest.facts.kind == InputKind::kAppend) append_bytes_ -= oldest.facts.bytes;
  Input input = std::move(oldest.input);
  queue.pop_front();
  return input;
}

// --- The disk ---

// Adds the entries to the open batch if the storage has room for all of that.
Space Admission::reserve(size_t entries, uint64_t bytes) {
  const Space space = space_.reserve(batch_.entries + entries, batch_.bytes + bytes);
  if (space == Space::kFull) {
    mark_disk_full(bytes);
    return space;
  }
  // Room for a heartbeat or an empty entry says nothing about the data that waits.
  if (bytes > 0 && !disk_full()) {
    disk_ = Ready();
    if (space == Space::kNotYet) disk_ = Behind();
  }
  if (space == Space::kEnough) {
    batch_.entries += entries;
    batch_.bytes += bytes;
  }
  return space;
}

void Admission::mark_disk_full(uint64_t needed_bytes) {
  if (!disk_full()) disk_ = Full();
  std::get<Full>(disk_).needed_bytes = std::max(needed_bytes, limits_.resume_bytes);
}

void Admission::mark_disk_full_until(base::MonotonicTime until) {
  mark_disk_full(0);
  std::get<Full>(disk_).at_least_until = until;
  check_invariants();
}

void Admission::recheck_full_disk(base::MonotonicTime now) {
  const Full* full = std::get_if<Full>(&disk_);
  if (full == nullptr || now < full->at_least_until) return;
  if (space_.reserve(batch_.entries + 1, batch_.bytes + full->needed_bytes) == Space::kEnough)
    disk_ = Ready();
  check_invariants();
}

bool Admission::admit_tick(const MemberFacts& member) {
  if (suspended(member.sole_voter)) return false;
  // A disk that is only behind must not stop the heartbeats.
  const bool admitted = reserve(1, 0) != Space::kFull;
  check_invariants();
  return admitted;
}

void Admission::close_batch() {
  batch_ = {};
  check_invariants();
}

// --- Status ---

bool Admission::proposals_wait_for_disk() const {
  return proposals_wait() && std::holds_alternative<Behind>(disk_);
}

uint64_t Admission::held_own_bytes() const {
  uint64_t bytes = 0;
  for (const Held& held : proposals_) {
    if (held.facts.kind == InputKind::kOwnProposal) bytes += held.facts.bytes;
  }
  return bytes;
}

std::string Admission::describe() const {
  std::string disk = std::holds_alternative<Behind>(disk_) ? "behind" : "ready";
  if (const Full* full = std::get_if<Full>(&disk_))
    disk = absl::StrCat("full (needs ", full->needed_bytes, ")");
  return absl::StrCat("disk ", disk, ", batch ", batch_.entries, "/", batch_.bytes, ", held ",
                      appends_.size(), " appends ", proposals_.size(), " proposals");
}

void Admission::check_invariants() const {
  if (appends_.size() > 2) {
    const uint64_t ends = appends_.front().facts.bytes + appends_.back().facts.bytes;
    KEELSON_CHECK(append_bytes_ - ends <= limits_.held_append_bytes, "A1: appends are bounded");
  }
  if (appends_.empty()) KEELSON_CHECK(append_bytes_ == 0, "A2: held appends are counted once");
  if (batch_.entries == 0) KEELSON_CHECK(batch_.bytes == 0, "A3: bytes belong to entries");
  if (const Full* full = std::get_if<Full>(&disk_))
    KEELSON_CHECK(full->needed_bytes >= limits_.resume_bytes, "A4: a full disk does not flap");
}

}  // namespace keelson::node
