#include "tests/sim/raft_rules.h"

#include <string>
#include <vector>

#include "raft/core/invariants.h"
#include "tests/support/raft_log_rules.h"

namespace keelson::sim {

namespace {
bool is_behind(const core::HardState& state, const core::HardState& other) {
  return state.term < other.term ||
         (state.term == other.term && other.vote != MemberId() && state.vote != other.vote);
}
}  // namespace

void RaftRules::look(const core::Raft& raft, uint64_t life) {
  const MemberId self = raft.config().self;
  Known& known = known_[self];
  const char* broken = core::violated_invariant(raft);
  if (broken == nullptr) broken = tests::violated_log_invariant(raft);
  if (broken == nullptr) broken = broken_since(known, raft, life);
  if (broken != nullptr) trace_.fault("member " + std::to_string(self.value()) + ": " + broken);
  const bool restarted = life != known.life;
  if (restarted || !raft.log().matches(known.saved) || raft.saved_index() > known.saved.index)
    known.saved = {raft.saved_index(), raft.log().term(raft.saved_index()).value_or(Term())};
  if (restarted || !is_behind(raft.saved_state(), known.saved_state))
    known.saved_state = raft.saved_state();
  known = {life,
           raft.term(),
           raft.vote(),
           raft.commit(),
           known.saved,
           known.saved_state,
           raft.role() == core::Role::kLeader};
}

// Clients notice an early promise only if the power fails in that very moment.
void RaftRules::sent(const core::Raft& raft, const core::Message& message, bool reported) {
  using enum core::MessageType;
  if (message.reject || message.term != raft.term()) return;
  Known& known = known_[message.from];
  if (message.type == kVote || message.type == kVoteResponse) {
    known.saved_state = {raft.term(), raft.vote(), Index()};
    if (reported && is_behind(raft.saved_state(), known.saved_state))
      trace_.fault("a member sends a vote that it has not saved");
  } else if (message.type == kAppendResponse && message.index > raft.saved_index()) {
    // Raft disregards its saved entries once it accepts a snapshot, but they stay on the disk
    // until the queued responses have left.
    const bool installs = raft.saved_index() < raft.log().before().index;
    if (installs && message.index <= known.saved.index) return;
    known.saved = {message.index, raft.log().term(message.index).value_or(Term())};
    if (reported) trace_.fault("a member acknowledges entries that it has not saved");
  }
}

void RaftRules::compare_members(const core::Raft& raft, model::Store& store,
                                model::Cluster& cluster) {
  // A difference lasts, so samples find it.
  if (++comparisons_ % 16 != 0 || store.status().applied != raft.applied_index()) return;
  std::vector<MemberId> voters;
  for (const model::Member& member : cluster.members()) {
    if (!member.is_learner) voters.push_back(member.id);
  }
  if (voters != raft.members().voters()) trace_.fault("Raft and the store have different voters");
}

const char* RaftRules::broken_since(const Known& known, const core::Raft& raft, uint64_t life) {
  const bool same_term = raft.term() == known.term;
  const core::HardState floor =
      life == known.life ? core::HardState{known.term, known.vote, Index()} : known.saved_state;
  if (is_behind({raft.term(), raft.vote(), Index()}, floor))
    return "I6: its term falls, or it has changed or forgotten its vote";
  if (life != known.life) {
    // Those of a newer leader may have taken their place in a save that did not come to its end.
    const core::Position last = raft.log().last();
    const bool lost = last.term < known.saved.term ||
                      (last.term == known.saved.term && last.index < known.saved.index);
    return lost ? "it has lost entries that it had saved" : nullptr;
  }
  if (raft.commit() < known.commit) return "I6: its commit falls";
  const bool led = known.leads && same_term && raft.role() == core::Role::kLeader;
  if (led && raft.commit() > known.commit &&
      raft.log().term(raft.commit()).value_or(raft.term()) != raft.term()) {
    return "I11: it commits by an entry of an earlier term";
  }
  return nullptr;
}

}  // namespace keelson::sim
