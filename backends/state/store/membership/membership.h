// Checks and proposes clients' membership changes, in four steps:
//   1. The request itself: its peer URLs, and whether this kind of log has members to change.
//   2. etcd's checks of the members' health (member_checks.h).
//   3. After a read barrier, whether applying it would fail. Such an entry should not be in the
//      log, where members with another --max-learners would judge it differently.
//   4. The proposal. The response follows once it is applied here.
#pragma once

#include <memory>

#include "api/base/done.h"
#include "api/model/cluster.h"
#include "api/model/requests.h"
#include "backends/contract/log.h"
#include "backends/state/store/apply/engine_slot.h"
#include "backends/state/store/auth/authorizer.h"
#include "backends/state/store/environment.h"
#include "backends/state/store/interfaces.h"
#include "backends/state/store/local_member.h"
#include "backends/state/store/log_state.h"

namespace keelson::store {

// Thread-safe and non-blocking. The methods are as in model::Cluster.
class Membership {
 public:
  struct Dependencies {
    backends::Log& log;
    const LocalMember& member;
    const LogState& log_state;
    const EngineSlot& slot;
    const Authorizer& authorizer;
    ReadBarrier& barrier;
    Proposer& proposer;
  };
  Membership(const Environment& env, const Dependencies& deps) : env_(env), deps_(deps) {}

  void change(model::MembershipChange change, base::Done<model::MembersReply> done);
  void move_leadership(MemberId to, base::Done<model::Error> done);

 private:
  struct Request {
    model::MembershipChange change;
    base::Done<model::MembersReply> done;
    bool forwarded = false;  // to the leader, which counts it
  };
  using RequestPtr = std::unique_ptr<Request>;

  model::Error validate(model::MembershipChange& change) const;
  void check_health(RequestPtr request, const backends::MembersView& view);
  void forward_promotion(RequestPtr request);
  void propose(RequestPtr request, bool open);
  model::Error error_at_apply(const model::MembershipChange& change) const;
  void reject(RequestPtr request, model::Error error);
  void count_rejected_promotion(model::Error error);
  void respond(RequestPtr request);

  const Environment env_;
  const Dependencies deps_;
};

}  // namespace keelson::store
