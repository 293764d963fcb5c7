#include "raft/core/members.h"

namespace keelson::core {

namespace {
std::vector<MemberId> sorted_ids(const std::vector<uint64_t>& ids) {
  std::vector<MemberId> out;
  for (uint64_t id : ids) out.emplace_back(id);
  std::ranges::sort(out);
  return out;
}

void insert(std::vector<MemberId>& ids, MemberId id) {
  const auto at = std::ranges::lower_bound(ids, id);
  if (at == ids.end() || *at != id) ids.insert(at, id);
}
}  // namespace

Members::Members(const ConfState& state)
    : voters_(sorted_ids(state.voters)), learners_(sorted_ids(state.learners)) {}

bool Members::apply(const ConfChange& change) {
  const bool becomes_voter = change.type == ConfChangeType::kAddNode;
  if (change.type == ConfChangeType::kUpdateNode) return true;
  if (!becomes_voter && sole_voter(change.node)) return false;
  std::erase(voters_, change.node);
  std::erase(learners_, change.node);
  if (becomes_voter) insert(voters_, change.node);
  if (change.type == ConfChangeType::kAddLearnerNode) insert(learners_, change.node);
  return true;
}

ConfState Members::state() const {
  ConfState out;
  for (MemberId id : voters_) out.voters.push_back(id.value());
  for (MemberId id : learners_) out.learners.push_back(id.value());
  return out;
}

}  // namespace keelson::core
