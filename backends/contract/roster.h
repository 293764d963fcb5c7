// Cluster membership and the rules for changing it. Pure.
//
// The state machine and the log, which needs to know the voters, each keep a copy. All copies on
// all members apply the same changes in the same order, so they agree.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "api/base/ids.h"
#include "api/model/cluster.h"
#include "api/model/errors.h"
#include "api/model/requests.h"
#include "backends/contract/checkpoint.h"

namespace keelson::backends {

struct Roster {
  std::map<MemberId, model::Member> members;
  std::set<MemberId> removed;  // IDs are never reused

  // Applies the change or rejects it, with the checks that etcd makes at apply time.
  [[nodiscard]] model::Error change_membership(const model::MembershipChange& change,
                                               size_t max_learners);
  void set_attributes(const model::MemberAttrSetRequest& request);

  // Loads a row of Bucket::kMembers or kMembersRemoved. DataLoss if it is malformed.
  absl::Status take_member_row(Bucket bucket, std::string_view key, std::string_view value);

 private:
  bool peer_url_used(const std::vector<std::string>& urls, MemberId except) const;
};

}  // namespace keelson::backends
