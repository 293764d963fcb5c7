// What this member's own clients want appended to the log. Value types.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "api/base/byte_account.h"
#include "api/base/clock.h"
#include "api/base/ids.h"
#include "raft/core/types.h"

namespace keelson::node {

using ProposalId = uint64_t;  // chosen by the proposer; 0 if no caller is waiting

struct Proposal {
  ProposalId id = 0;
  core::EntryType type = core::EntryType::kNormal;
  std::string data;
  Term only_in = Term();  // if set, refused unless this member is the leader in that term
  // The proposer's claim on disk space. The node drops it once the storage has the entry, or the
  // proposal has failed or gone to the leader.
  base::ByteAccount::Reservation space = {};
};

// Consecutive proposals that share their fate until Raft has them. They are all of one type, and
// have the same `only_in`.
struct OwnBatch {
  std::vector<Proposal> proposals;  // not empty
  uint64_t bytes = 0;               // of their data
  base::MonotonicTime since;        // when the node first got them
  bool is_retry = false;            // an earlier leader has lost them
};

struct FailedProposals {
  std::vector<ProposalId> refused;  // will never be committed
  std::vector<ProposalId> unknown;  // may have been committed, or may still be
  bool empty() const { return refused.empty() && unknown.empty(); }
};

}  // namespace keelson::node
