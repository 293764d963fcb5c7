// Whether a change of the members may be proposed: etcd's rules before the log, of the members as
// they stand here. What an entry meets when it is applied is in backends/contract/roster.h. Pure.
#pragma once

#include <vector>

#include "api/base/clock.h"
#include "api/base/ids.h"
#include "api/model/cluster.h"
#include "api/model/errors.h"
#include "api/model/requests.h"
#include "backends/contract/log.h"

namespace keelson::store {

struct MembersNow {
  const std::vector<model::Member>& members;
  const backends::MembersView& view;
  MemberId self;
  base::MonotonicTime now;
};

// --strict-reconfig-check: those that have started (they have a name) must be a quorum of the
// voters afterwards, and those heard for more than 5 s without a pause too. kMemberNotEnoughStarted
// or kUnhealthy.
model::Error endangers_quorum(const MembersNow& now, const model::MembershipChange& change);

// A learner has to have nine tenths of the leader's log. kMemberNotFound or kLearnerNotReady.
// REQUIRES: view.leads.
model::Error lags_behind(const backends::MembersView& view, MemberId self, MemberId learner);

}  // namespace keelson::store
