// Tracks this member's proposals from the time Raft accepts them until they commit, are
// overwritten, or their outcome can no longer be determined. Not thread-safe.
//
// A proposal that this member appended as leader is identified by index and term. A forwarded one
// is identified by its data, which is unique because every command carries a unique ID.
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

namespace keelson::node {

using ProposalId = uint64_t;  // chosen by the proposer; 0 if no caller is waiting

struct FailedProposals {
  std::vector<ProposalId> refused;  // will never be committed
  std::vector<ProposalId> unknown;  // may have been committed, or may still be
  bool empty() const { return refused.empty() && unknown.empty(); }
};

class ProposalTracker {
 public:
  struct Forwarded {
    core::Entry entry;
    ProposalId id;
    base::MonotonicTime since;  // when it was first proposed
    Term bound_to;              // see core::is_term_bound(); 0 if it may commit in any term
  };

  void appended(Index index, Term term, ProposalId id);
  // Records a proposal that was sent to the leader. REQUIRES: its entry has an owner.
  void forwarded(Forwarded proposal);
  bool empty() const { return appended_.empty() && earlier_.empty() && forwarded_.empty(); }

  // Returns the proposal that produced a committed entry, or 0. REQUIRES: entries arrive in order,
  // with gaps only where a snapshot was installed.
  ProposalId committed(const core::Entry& entry, FailedProposals& failed);
  // Removes the forwarded proposals that can no longer commit, oldest first.
  // REQUIRES: committed() has seen an entry of `term`.
  std::vector<Forwarded> take_lost(Term term);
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
  // A command's ID is near one of its ends, and every committed entry is looked up.
  struct HashEnds {
    size_t operator()(std::string_view data) const {
      constexpr size_t kEnd = 192;
      const std::hash<std::string_view> hash;
      if (data.size() <= 2 * kEnd) return hash(data);
      return hash(data.substr(0, kEnd)) * 31 + hash(data.substr(data.size() - kEnd));
    }
  };
  static ProposalId resolve(const Appended& proposal, const core::Entry& entry,
                            FailedProposals& failed);

  std::deque<Appended> appended_;           // in one term, by index
  std::multimap<Index, Appended> earlier_;  // appended in earlier terms
  std::unordered_multimap<std::string_view, Forwarded, HashEnds>
      forwarded_;               // keyed by the entry's data
  base::MonotonicTime oldest_;  // none of those is older
  Term checked_;                // by take_lost()
};

}  // namespace keelson::node
