// What a log offers beyond log.h if it is replicated by Raft. Membership changes themselves are
// proposals.
#pragma once

#include <map>
#include <set>

#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/base/ids.h"
#include "api/model/errors.h"

namespace keelson::backends {

// What this member knows about the others. The store checks with it that a membership change keeps
// the quorum.
struct MembersView {
  bool open = false;   // this member can reach peers, so members can be added and removed
  bool leads = false;  // `matches` and `silent` are valid only then
  // Since when each peer has been connected without interruption; the others are missing.
  std::map<MemberId, base::MonotonicTime> heard_since;
  // The last entry that is known to be on each member's disk, the leader's included.
  std::map<MemberId, Index> matches;
  // The members that have not answered the leader lately, and the removed ones. A healthy member is
  // among them for up to a heartbeat interval at a time.
  std::set<MemberId> silent = {};
};

// Thread-safe and never blocks. `done` may run on any thread.
class RaftMembership {
 public:
  virtual void view_members(base::Done<MembersView> done) = 0;
  // Completes once `to` leads, and at once if that is this leader. Fails with kNotLeader, kTimeout,
  // or kBadLeaderTransferee for a learner or an unknown member.
  virtual void move_leadership(MemberId to, base::Done<model::Error> done) = 0;
  // Transfers leadership to any voter, before a shutdown. Does nothing on a follower or sole voter.
  virtual void step_down(base::Done<model::Error> done) = 0;

 protected:
  ~RaftMembership() = default;
};

}  // namespace keelson::backends
