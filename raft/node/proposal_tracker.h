// Tracks this member's proposals from the time Raft accepts them until they commit, are
// overwritten, or their outcome can no longer be determined. Not thread-safe.
//
// A proposal that this member appended as leader is identified by index and term. A forwarded one
// is identified by its data, which is unique because every command carries a unique ID.
//
// A forwarded proposal may be bound to its term (core::is_term_bound()). It is lost if an entry of
// a later term commits first. It may then be proposed again, unless it would overtake a later one.
//
// Invariants, checked:
//
//   P1  All bound proposals are of one term. The node proposes nothing in the next term while
//       has_undecided() holds, so the lost ones are still the next in order.
//   P2  A leader appends in index order.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "api/base/clock.h"
#include "api/base/ids.h"
#include "raft/core/types.h"
#include "raft/node/proposal.h"

namespace keelson::node {

class ProposalTracker {
 public:
  struct Forwarded {
    core::Entry entry;
    ProposalId id;
    base::MonotonicTime since;  // when it was first proposed
    Term bound_to;              // 0 if it may commit in any term
  };

  // Both are called in the order in which Raft got the proposals.
  void appended(Index index, Term term, ProposalId id);
  void forwarded(Forwarded proposal);  // REQUIRES: its entry has an owner

  // Returns the proposal that produced a committed entry, or 0. REQUIRES: entries arrive in order,
  // with gaps only where a snapshot was installed.
  ProposalId committed(const core::Entry& entry, FailedProposals& failed);
  // Whether proposals that are bound to a term before `term` have neither committed nor been lost.
  bool has_undecided(Term term) const { return bound_ > 0 && bound_term_ < term; }
  // Removes the proposals that can no longer commit. Returns those that may be proposed again,
  // oldest first, and refuses the others. REQUIRES: committed() has seen an entry of `term`.
  std::vector<Forwarded> take_lost(Term term, FailedProposals& failed);
  // The snapshot may contain any forwarded proposal, so none of them will count as lost.
  void on_snapshot();
  // Reports forwarded proposals from before `cutoff` as unknown.
  void expire(base::MonotonicTime cutoff, FailedProposals& failed);
  // Reports all pending proposals as unknown.
  void abandon_all(FailedProposals& failed);

 private:
  struct Appended {
    Index index;
    Term term;
    ProposalId id;
  };
  struct Sent {
    Forwarded proposal;
    uint64_t number;  // counts the forwarded proposals
  };
  // A command's ID is near one of its ends, and every committed entry is looked up.
  struct HashEnds {
    size_t operator()(std::string_view data) const {
      constexpr size_t kEnd = 192;
      const std::hash<std::string_view> hash;
      if (data.size() <= 2 * kEnd) return hash(data);
      return hash(data.substr(0, kEnd)) * 31 + hash(data.substr(data.size() - kEnd));
    }
  };
  using SentByData = std::unordered_multimap<std::string_view, Sent, HashEnds>;

  static ProposalId resolve(const Appended& proposal, const core::Entry& entry,
                            FailedProposals& failed);
  ProposalId take_appended(const core::Entry& entry, FailedProposals& failed);
  ProposalId take_forwarded(const core::Entry& entry);
  SentByData::iterator forget(SentByData::iterator sent);

  std::deque<Appended> appended_;           // in one term, by index
  std::multimap<Index, Appended> earlier_;  // appended in earlier terms
  SentByData forwarded_;
  base::MonotonicTime oldest_;  // none of those is older
  size_t bound_ = 0;            // how many of those are bound to a term
  Term bound_term_;
  uint64_t last_number_ = 0;
  // The newest forwarded proposal that has committed, or that may commit in any term.
  uint64_t last_irrevocable_ = 0;
};

}  // namespace keelson::node
