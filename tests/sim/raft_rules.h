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
  // `life`: another one after each start.
  void look(const core::Raft& raft, uint64_t life);
  // `reported`: Raft has been told of every save that is done.
  void sent(const core::Raft& raft, const core::Message& message, bool reported);
  // Raft and the state machine of one member agree on the voters when they are at the same entry.
  void compare_members(const core::Raft& raft, model::Store& store, model::Cluster& cluster);
  // Its disk has changed by itself.
  void forget(MemberId member) { known_.erase(member); }

 private:
  struct Known {
    uint64_t life = 0;
    Term term;
    MemberId vote;
    Index commit;
    core::Position saved;         // or acknowledged
    core::HardState saved_state;  // or sent in a vote
    bool leads = false;
  };
  static const char* broken_since(const Known& known, const core::Raft& raft, uint64_t life);

  Trace& trace_;
  std::map<MemberId, Known> known_;
  uint64_t comparisons_ = 0;
};

}  // namespace keelson::sim
