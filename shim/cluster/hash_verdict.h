// What follows from the members' hashes of one compaction. Pure.
//
// The cases are those of etcd 3.7 (checkPeerHashes in etcdserver/corrupt.go), but for one. Without
// a majority, etcd raises the alarm for member 0 at once, even if a member that is still compacting
// would break the tie a moment later. That alarm tells the operator to restore a backup, where
// replacing one member would do. So a tie that can still be broken gets kTieTimeout.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

#include "api/base/clock.h"
#include "api/base/ids.h"

namespace keelson::cluster {

// Members begin a compaction together, so they rarely end it further apart than this.
inline constexpr base::Duration kTieTimeout = std::chrono::minutes(1);

struct HashVote {
  MemberId member;
  // None if the member is not comparable: it is silent, or has no hash of that compaction.
  std::optional<uint32_t> hash;
};

struct HashVerdict {
  enum class Kind : uint8_t {
    kAllAgree,
    kIncomplete,       // those that are comparable agree
    kMinorityDiffers,  // raise the alarm for each suspect
    kTie,              // raise nothing yet, and ask the remaining members again
    kNoMajority,       // raise the alarm for member 0
  };
  Kind kind = Kind::kAllAgree;
  std::vector<HashVote> suspects = {};  // after a mismatch, all that have a hash but no majority
};

// `votes` has every member, and at least one hash. `tied_for` is the time since the verdict on this
// compaction was first kTie, or 0. From kTieTimeout on, every mismatch leads to an alarm.
HashVerdict judge_hashes(const std::vector<HashVote>& votes, base::Duration tied_for);

}  // namespace keelson::cluster
