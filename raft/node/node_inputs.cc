// Passes messages, proposals and ticks through admission to Raft.

#include <algorithm>
#include <memory>
#include <utility>

#include "api/base/check.h"
#include "api/base/injected_bug.h"
#include "raft/node/node.h"

namespace keelson::node {

namespace {

bool can_share_batch(const Proposal& first, const Proposal& next) {
  if (first.type != core::EntryType::kNormal || next.type != core::EntryType::kNormal) return false;
  return first.only_in == next.only_in;
}

}  // namespace

// --- Facts ---

// Such a member is never suspended, which is also the effect of the injected bug.
bool Node::is_sole_voter() const {
  if (KEELSON_INJECTED(options_.raft.injected_bug == core::InjectedBug::kFullDiskIgnored))
    return true;
  return raft_.members().sole_voter(raft_.config().self);
}

MemberFacts Node::member_facts() const {
  const Index last = raft_.log().last().index;
  MemberFacts facts;
  facts.stopped = stopped_;
  facts.term = raft_.term();
  facts.leads = leads();
  facts.sole_voter = is_sole_voter();
  const bool drains = leads() && drains_in_ == raft_.term();
  facts.accepts_proposals = raft_.accepts_proposals() && !drains;
  facts.has_unsaved = raft_.saved_index() < last;
  facts.has_uncommitted = raft_.commit() < last;
  facts.has_unapplied = raft_.applied_index() < raft_.commit();
  facts.log_full = log_full_;
  facts.store_behind = deps_.application.applied() < raft_.applied_index();
  facts.has_undecided_proposals = proposals_.has_undecided(raft_.term());
  return facts;
}

// --- Messages ---

void Node::receive(core::Message& message) {
  const Ruling ruling = admission_.offer(message, member_facts(), now_);
  carry_out(ruling.verdict, message);
}

void Node::carry_out(Verdict verdict, core::Message& message) {
  KEELSON_CHECK(verdict != Verdict::kRefuse, "a peer is not told that its message was rejected");
  if (verdict != Verdict::kAccept) return;
  raft_.step(std::move(message));
  drain_large_batch();
}

// Returns whether any input has left its queue.
bool Node::release_held_inputs() {
  bool any = false;
  while (std::optional<Admission::Released> next = admission_.release_next(member_facts())) {
    std::visit([&](auto& input) { carry_out(next->ruling.verdict, input); }, next->input);
    any = true;
  }
  return any;
}

// --- This member's proposals ---

void Node::propose(Proposal proposal) {
  std::vector<Proposal> one;
  one.push_back(std::move(proposal));
  propose_all(one);
}

void Node::propose_all(std::vector<Proposal>& proposals) {
  for (auto first = proposals.begin(); first != proposals.end();) {
    uint64_t bytes = first->data.size();
    auto end = first + 1;
    for (; end != proposals.end() && bytes < kMaxBatchBytes; ++end) {
      if (!can_share_batch(*first, *end)) break;
      bytes += end->data.size();
    }
    OwnBatch batch{{std::make_move_iterator(first), std::make_move_iterator(end)}, bytes, now_};
    first = end;
    const Ruling ruling = admission_.offer(batch, member_facts());
    carry_out(ruling.verdict, batch);
  }
  proposals.clear();
}

void Node::carry_out(Verdict verdict, OwnBatch& batch) {
  KEELSON_CHECK(verdict != Verdict::kDrop, "no proposal of this member fails silently");
  if (verdict == Verdict::kHold) return;
  if (verdict == Verdict::kRefuse) {
    for (const Proposal& proposal : batch.proposals)
      failed_proposals_.refused.push_back(proposal.id);
    return;
  }
  // Asking takes a lock, and under load most batches wait a moment for the previous one.
  const bool is_late = batch.is_retry || now_ - batch.since >= options_.tick;
  if (is_late) refuse_abandoned(batch);
  if (batch.proposals.empty()) return;
  hand_to_raft(std::move(batch));
  drain_large_batch();
}

// A client that has given up may have written the same key again, through any member.
void Node::refuse_abandoned(OwnBatch& batch) {
  std::erase_if(batch.proposals, [this](const Proposal& proposal) {
    if (proposal.id == 0 || deps_.application.is_awaited(proposal.id)) return false;
    failed_proposals_.refused.push_back(proposal.id);
    return true;
  });
}

// Whether a forwarded proposal is bound to this term, so that it can be proposed again.
bool Node::binds_to_term(core::EntryType type) const {
  if (leads() || deps_.network == nullptr) return false;
  // A configuration change was checked against a cluster with this leader, so it is not repeated.
  if (type != core::EntryType::kNormal) return false;
  return deps_.network->accepts_term_bound(raft_.leader());
}

void Node::hand_to_raft(OwnBatch batch) {
  for (Proposal& proposal : batch.proposals) batch_space_.merge(std::move(proposal.space));
  const auto owner = std::make_shared<const std::vector<Proposal>>(std::move(batch.proposals));
  const auto entry_of = [&owner](const Proposal& proposal) {
    return core::Entry{Term(), Index(), proposal.type, proposal.data, false, owner};
  };
  std::vector<core::Entry> entries;
  entries.reserve(owner->size());
  for (const Proposal& proposal : *owner) entries.push_back(entry_of(proposal));

  using Outcome = core::ProposeResult::Outcome;
  const bool term_bound = binds_to_term(owner->front().type);
  const core::ProposeResult result = raft_.propose(std::move(entries), term_bound);
  KEELSON_CHECK(result.outcome != Outcome::kDropped, "Raft takes what admission has accepted");

  for (size_t i = 0; i < owner->size(); ++i) {
    const Proposal& proposal = (*owner)[i];
    if (proposal.id == 0) continue;
    if (result.outcome == Outcome::kAppended) {
      proposals_.appended(Index(result.first.value() + i), raft_.term(), proposal.id);
    } else {
      proposals_.forwarded(
          {entry_of(proposal), proposal.id, batch.since, term_bound ? raft_.term() : Term()});
    }
  }
}

// Admission has held all later proposals since the term ended, so the order is kept.
void Node::retry_lost_proposals(Term committed_term) {
  const std::vector<ProposalTracker::Forwarded> lost =
      proposals_.take_lost(committed_term, failed_proposals_);
  for (size_t i = lost.size(); i-- > 0;) {
    const ProposalTracker::Forwarded& each = lost[i];
    OwnBatch batch{{}, each.entry.data.size(), each.since, /*is_retry=*/true};
    batch.proposals.push_back({each.id, each.entry.type, std::string(each.entry.data)});
    admission_.hold_first(std::move(batch));
  }
}

// --- Ticks ---

// It was due before the messages of this call arrived. So the election timer runs exactly as if the
// thread had woken for it, and each member keeps its own phase, which makes split votes rare.
void Node::run_postponed_tick() {
  if (!std::exchange(postpones_tick_, false) || stopped_) return;
  if (now_ - last_tick_ < options_.tick) return;
  last_tick_ = last_tick_ + options_.tick;
  tick();
}

void Node::run_due_tick() {
  const base::Duration elapsed = now_ - last_tick_;
  if (stopped_ || elapsed < options_.tick) return;
  // After a pause, tick only once: peers may have sent messages meanwhile, which should be read
  // before a timeout expires.
  last_tick_ = elapsed < 2 * options_.tick ? last_tick_ + options_.tick : now_;
  tick();
}

void Node::tick() {
  admission_.recheck_full_disk(now_);
  if (is_only_member()) return;
  if (!admission_.admit_tick(member_facts())) return;
  raft_.tick();
  if (advance_pending_) advance_initial_ticks();
}

void Node::advance_initial_ticks() {
  const bool waits_for_first_leader =
      raft_.role() == core::Role::kFollower && raft_.leader() == MemberId();
  if (deps_.network == nullptr || !waits_for_first_leader) {
    advance_pending_ = false;
    return;
  }
  size_t connected = 0;
  for (const MemberId voter : raft_.members().voters()) {
    if (voter == raft_.config().self || deps_.network->active_since(voter)) ++connected;
  }
  if (connected < raft_.members().quorum()) return;
  advance_pending_ = false;
  // As in etcd, two ticks are left out, so that an existing leader's heartbeat can arrive.
  for (uint32_t i = 2; i < options_.raft.election_ticks; ++i) raft_.tick();
}

// --- Requests ---

void Node::no_space_for_snapshot() {
  admission_.mark_disk_full_until(now_ + 10 * options_.election_timeout());
}

void Node::set_draining(bool draining) {
  drains_in_.reset();
  if (draining && leads()) drains_in_ = raft_.term();
}

void Node::transfer_leadership(MemberId to, base::Done<TransferResult> done) {
  if (!leads()) return std::move(done)(TransferResult::kNotLeader);
  if (to == raft_.config().self) return std::move(done)(TransferResult::kDone);
  if (!raft_.transfer_leadership(to)) return std::move(done)(TransferResult::kNotVoter);
  transfers_.push_back({to, now_, std::move(done)});
}

void Node::run_trial(Term term, base::Done<absl::Status> done) {
  if (stopped_ || suspended())
    return std::move(done)(absl::FailedPreconditionError("this member cannot write to its disk"));
  trials_.add(raft_, term, now_, std::move(done));
}

}  // namespace keelson::node
