// The cluster configuration (voters and learners) and its quorum arithmetic. A value type.
//
// Members change one at a time, so any two quorums of consecutive configurations share a voter
// (thesis 4.1). Like etcd, Keelson never uses joint consensus.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "api/base/check.h"
#include "api/base/ids.h"
#include "raft/core/types.h"

namespace keelson::core {

class Members {
 public:
  Members() = default;
  explicit Members(const ConfState& state);

  const std::vector<MemberId>& voters() const { return voters_; }  // ascending
  const std::vector<MemberId>& learners() const { return learners_; }
  bool is_voter(MemberId id) const { return std::ranges::binary_search(voters_, id); }
  bool contains(MemberId id) const {
    return is_voter(id) || std::ranges::binary_search(learners_, id);
  }
  bool sole_voter(MemberId id) const { return voters_.size() == 1 && voters_.front() == id; }
  size_t quorum() const { return voters_.size() / 2 + 1; }

  // Returns the largest value that a quorum of voters has reached. REQUIRES: there are voters.
  template <class Value, class ValueOf>
  Value quorum_value(ValueOf value_of) const {
    KEELSON_CHECK(!voters_.empty(), "a quorum needs at least one voter");
    std::vector<Value> values;
    values.reserve(voters_.size());
    for (MemberId id : voters_) values.push_back(value_of(id));
    const auto nth = values.begin() + static_cast<ptrdiff_t>(quorum() - 1);
    std::ranges::nth_element(values, nth, std::greater<Value>());
    return *nth;
  }

  // Follows raftpb's rules: kAddNode also promotes a learner, and kUpdateNode has no effect here.
  // Returns false and changes nothing if no voter would remain.
  bool apply(const ConfChange& change);

  ConfState state() const;
  friend bool operator==(const Members&, const Members&) = default;

 private:
  std::vector<MemberId> voters_, learners_;
};

}  // namespace keelson::core
