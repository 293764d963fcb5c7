#include "tests/sim/raft_rules.h"

#include <string>
#include <vector>

#include "raft/core/invariants.h"

namespace keelson::sim {

void RaftRules::look(const core::Raft& raft, uint64_t life) {
  const MemberId self = raft.config().self;
  Known& known = known_[self];
  const char* broken = core::violated_invariant(raft);
  if (broken == nullptr) broken = core::violated_log_invariant(raft);
  if (broken == nullptr) broken = broken_since(known, raft, life);
  if (broken != nullptr) trace_.fault("member " + std::to_string(self.value()) + ": " + broken);
  known = {life,
           raft.term(),
           raft.vote(),
           raft.commit(),
           raft.saved_index(),
           raft.log().term(raft.saved_index()).value_or(Term()),
           raft.role() == core::Role::kLeader};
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
  if (raft.term() < known.term) return "I6: its term falls";
  if (same_term && known.vote != MemberId() && raft.vote() != known.vote) {
    return "I6: it gives two votes in a term, or has forgotten one";
  }
  if (life != known.life) {
    // Those of a newer leader may have taken their place in a save that did not come to its end.
    const core::Position last = raft.log().last();
    const bool lost =
        last.term < known.saved_term || (last.term == known.saved_term && last.index < known.saved);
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
