// What a log of one member makes of proposed changes of the members.
#pragma once

#include <vector>

#include "backends/contract/log.h"

namespace keelson::backends {

// Takes out of `batch` the changes that need another member's vote, and returns their ids.
inline std::vector<ProposalId> take_out_votes(std::vector<Proposal>& batch, MemberId self) {
  std::vector<ProposalId> out;
  std::erase_if(batch, [&](const Proposal& proposal) {
    const model::MembershipChange* change = proposal.change.get();
    if (change == nullptr) return false;
    const bool own = change->kind == model::MembershipChange::Kind::kUpdate;
    if (own && change->member == self) return false;
    out.push_back(proposal.id);
    return true;
  });
  return out;
}

}  // namespace keelson::backends
