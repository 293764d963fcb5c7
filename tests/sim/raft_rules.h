// Looks at every member's Raft after each of its steps, and at what it has after a restart: the
// invariants of raft/core/invariants.h that one member can break alone, and that nothing is
// forgotten that the disk was given. Most mistakes show here long before a client could see them.
#pragma once

#include <map>

#include "api/model/cluster.h"
#include "api/model/store.h"
#include "raft/core/raft.h"
#include "tests/sim/trace.h"

namespace keelson::sim {

class RaftRules {
 public:
  explicit RaftRules(Trace& trace) : trace_(trace) {}
  // REQUIRES: all that Raft gave out is saved. `life`: another one after each start.
  void look(const core::Raft& raft, uint64_t life);
  // Raft and the state machine of one member agree on the voters when they are at the same entry.
  void compare_members(const core::Raft& raft, model::Store& store, model::Cluster& cluster);
  // Its disk has changed by itself.
  void forget(MemberId member) { known_.erase(member); }

 private:
  struct Known {
    uint64_t life = 0;
    Term term;
    MemberId vote;
    Index commit, saved;
    Term saved_term;  // of the entry there
    bool leads = false;
  };
  static const char* broken_since(const Known& known, const core::Raft& raft, uint64_t life);

  Trace& trace_;
  std::map<MemberId, Known> known_;
  uint64_t comparisons_ = 0;
};

}  // namespace keelson::sim
