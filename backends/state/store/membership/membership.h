// Changes of the members that clients ask for, on their way into the log.
//
//   1. the request itself: peer URLs, and whether this process has members at all
//   2. etcd's checks of how the members stand (member_checks.h)
//   3. whether applying it would refuse it: what is refused there should not be in the log, where
//      members that were given another --max-learners would judge it differently
//   4. the proposal, which is answered once it is applied here
#pragma once

#include <memory>
#include <string>

#include "api/base/done.h"
#include "api/model/cluster.h"
#include "api/model/requests.h"
#include "backends/contract/log.h"
#include "backends/state/store/common.h"
#include "backends/state/store/read/reads.h"
#include "backends/state/store/write/propose.h"

namespace keelson::store {

// Thread-safe. As model::Cluster has them.
class Membership {
 public:
  Membership(Common& common, Reads& reads, Propose propose);

  void change(model::MembershipChange change, base::Done<model::MembersReply> done);
  void move_leadership(MemberId to, base::Done<model::Error> done);

 private:
  // One request, until it is answered.
  struct Request {
    model::MembershipChange change;
    base::Done<model::MembersReply> done;
    bool sent_on = false;  // to the leader, which counts it
  };
  using RequestPtr = std::unique_ptr<Request>;

  model::Error read(model::MembershipChange& change) const;
  void judge(RequestPtr request, const backends::MembersView& view);
  void promote_there(RequestPtr request);
  void propose(RequestPtr request, bool open);
  model::Error would_refuse(const model::MembershipChange& change) const;
  void refuse(RequestPtr request, model::Error error);
  void count_refused_promotion(model::Error error);
  void answer(RequestPtr request);

  Common& common_;
  Reads& reads_;
  const Propose propose_;
};

}  // namespace keelson::store
