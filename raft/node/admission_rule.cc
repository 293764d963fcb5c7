#include "raft/node/admission_rule.h"

#include "api/base/case_table.h"
#include "api/base/check.h"

namespace keelson::node {

namespace {

struct AdmissionFacts {
  const InputFacts& input;
  const MemberFacts& member;
  const QueueFacts& queue;
};

bool is_proposal_kind(InputKind kind) {
  return kind == InputKind::kOwnProposal || kind == InputKind::kForwardedProposal;
}

// --- Conditions on the input ---

bool is_append(const AdmissionFacts& facts) {
  return facts.input.kind == InputKind::kAppend;
}
bool is_proposal(const AdmissionFacts& facts) {
  return is_proposal_kind(facts.input.kind);
}
bool is_own_proposal(const AdmissionFacts& facts) {
  return facts.input.kind == InputKind::kOwnProposal;
}
bool is_proposal_at_leader(const AdmissionFacts& facts) {
  return is_proposal(facts) && facts.member.leads;
}
bool has_data(const AdmissionFacts& facts) {
  return facts.input.bytes > 0;
}
bool changes_members(const AdmissionFacts& facts) {
  return facts.input.changes_members;
}
bool is_for_one_term(const AdmissionFacts& facts) {
  return facts.input.only_in != Term();
}
bool does_not_lead_that_term(const AdmissionFacts& facts) {
  return !facts.member.leads || facts.member.term != facts.input.only_in;
}

// --- Conditions on the member ---

bool is_stopped(const AdmissionFacts& facts) {
  return facts.member.stopped;
}
bool is_suspended(const AdmissionFacts& facts) {
  return facts.queue.suspended;
}
bool no_leader_accepts(const AdmissionFacts& facts) {
  return !facts.member.accepts_proposals;
}
bool log_is_full(const AdmissionFacts& facts) {
  return facts.member.log_full;
}
bool store_is_behind(const AdmissionFacts& facts) {
  return facts.member.store_behind;
}
bool has_unsaved(const AdmissionFacts& facts) {
  return facts.member.has_unsaved;
}
bool has_uncommitted(const AdmissionFacts& facts) {
  return facts.member.has_uncommitted;
}
bool has_unapplied(const AdmissionFacts& facts) {
  return facts.member.has_unapplied;
}
bool has_undecided_proposals(const AdmissionFacts& facts) {
  return facts.member.has_undecided_proposals;
}
bool others_wait(const AdmissionFacts& facts) {
  return facts.queue.others_wait;
}
bool queue_is_full(const AdmissionFacts& facts) {
  return facts.queue.queue_full;
}
bool would_open_batch(const AdmissionFacts& facts) {
  return !facts.queue.batch_open;
}

// --- The cases ---

// kReject: a proposal of this member is refused, and a message is dropped.
enum class Treatment : uint8_t { kAccept, kHold, kReject };

constexpr base::Case<AdmissionFacts, Treatment> kAdmissionCases[] = {
    // Nothing is saved or sent any more.
    {"stopped", {is_stopped}, Treatment::kReject},
    // Any message may bring a new term, which this member could not save.
    {"suspended", {is_suspended}, Treatment::kReject},
    // The expiry of a lease must not take effect under a leader that may have renewed it.
    {"other term", {is_for_one_term, does_not_lead_that_term}, Treatment::kReject},
    // This bounds the store's queue. The leader sends the entries again.
    {"store behind", {is_append, log_is_full, store_is_behind}, Treatment::kReject},
    // This bounds the held appends. Nobody would repeat a proposal, so those have no such limit.
    {"queue full", {is_append, queue_is_full}, Treatment::kReject},
    // Appends keep their order, and so do proposals.
    {"others wait", {others_wait}, Treatment::kHold},
    // Raft would drop it. An election or a transfer usually ends within the request timeout.
    {"no leader", {is_proposal, no_leader_accepts}, Treatment::kHold},
    // Earlier proposals may have to be proposed again, ahead of this one.
    {"earlier undecided", {is_own_proposal, has_data, has_undecided_proposals}, Treatment::kHold},
    // Raft would discard it while the previous change waits for this member's sync, although a
    // faster member may have reported that one as done.
    {"previous change", {is_proposal_at_leader, changes_members, has_unapplied}, Treatment::kHold},
    // Entries must not pile up in memory while the followers' disks stall.
    {"too much uncommitted",
     {is_proposal_at_leader, has_uncommitted, log_is_full},
     Treatment::kHold},
    // The next batch grows until the previous one is saved here or committed. That saves messages
    // and syncs.
    {"previous batch",
     {is_proposal_at_leader, would_open_batch, has_unsaved, has_uncommitted},
     Treatment::kHold},
    // Only a lack of space can stop it now.
    {"accepted", {base::otherwise}, Treatment::kAccept},
};

Verdict rejection_of(InputKind kind) {
  return kind == InputKind::kOwnProposal ? Verdict::kRefuse : Verdict::kDrop;
}

}  // namespace

Ruling rule_on_state(const InputFacts& input, const MemberFacts& member, const QueueFacts& queue) {
  const auto& chosen = base::select_case(kAdmissionCases, AdmissionFacts{input, member, queue});
  if (chosen.outcome == Treatment::kAccept) return {chosen.name, Verdict::kAccept};
  if (chosen.outcome == Treatment::kReject) return {chosen.name, rejection_of(input.kind)};
  KEELSON_CHECK(input.kind != InputKind::kControl, "heartbeats and votes never wait");
  return {chosen.name, Verdict::kHold};
}

bool appends_locally(const InputFacts& input, const MemberFacts& member) {
  if (is_proposal_kind(input.kind)) return member.leads;
  return input.kind == InputKind::kAppend;
}

Ruling rule_on_space(InputKind kind, size_t entries, Space space) {
  if (space == Space::kFull) return {"disk full", rejection_of(kind)};
  // Without entries, the input can at most change the hard state, for which room is always kept.
  if (space == Space::kNotYet && entries > 0) return {"no room yet", Verdict::kHold};
  return {"accepted", Verdict::kAccept};
}

}  // namespace keelson::node
