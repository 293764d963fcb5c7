#include "raft/node/proposal_tracker.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"

namespace keelson::node {

void ProposalTracker::appended(Index index, Term term, ProposalId id) {
  if (!appended_.empty() && appended_.back().term != term) {
    for (const Appended& proposal : std::exchange(appended_, {}))
      earlier_.emplace(proposal.index, proposal);
  }
  KEELSON_CHECK(appended_.empty() || appended_.back().index < index,
                "a leader appends in index order");
  appended_.push_back({index, term, id});
}

void ProposalTracker::forwarded(Forwarded proposal) {
  KEELSON_CHECK(proposal.entry.owner != nullptr, "a forwarded entry must own its data");
  const std::string_view data = proposal.entry.data;
  oldest_ = std::min(oldest_, proposal.since);
  forwarded_.emplace(data, std::move(proposal));
}

// The terms of committed entries never decrease.
std::vector<ProposalTracker::Forwarded> ProposalTracker::take_lost(Term term) {
  std::vector<Forwarded> lost;
  if (std::exchange(checked_, term) == term) return lost;
  std::erase_if(forwarded_, [&](const auto& each) {
    const bool is_lost = each.second.bound_to != Term() && each.second.bound_to < term;
    if (is_lost) lost.push_back(each.second);
    return is_lost;
  });
  std::ranges::sort(lost, {}, [](const Forwarded& each) { return std::pair(each.since, each.id); });
  return lost;
}

void ProposalTracker::on_snapshot() {
  for (auto& [data, proposal] : forwarded_) proposal.bound_to = Term();
}

// If a different entry commits at its index, the proposal can never commit. If a snapshot skipped
// the index, the outcome is unknown.
ProposalId ProposalTracker::resolve(const Appended& proposal, const core::Entry& entry,
                                    FailedProposals& failed) {
  if (proposal.index == entry.index && proposal.term == entry.term) return proposal.id;
  (proposal.index == entry.index ? failed.refused : failed.unknown).push_back(proposal.id);
  return 0;
}

ProposalId ProposalTracker::committed(const core::Entry& entry, FailedProposals& failed) {
  ProposalId id = 0;
  while (!appended_.empty() && appended_.front().index <= entry.index) {
    id = std::max(id, resolve(appended_.front(), entry, failed));
    appended_.pop_front();
  }
  while (!earlier_.empty() && earlier_.begin()->first <= entry.index) {
    id = std::max(id, resolve(earlier_.begin()->second, entry, failed));
    earlier_.erase(earlier_.begin());
  }
  if (id != 0 || forwarded_.empty()) return id;
  const auto sent = forwarded_.find(entry.data);
  if (sent == forwarded_.end()) return 0;
  id = sent->second.id;
  forwarded_.erase(sent);
  return id;
}

void ProposalTracker::expire(base::MonotonicTime cutoff, FailedProposals& failed) {
  if (cutoff <= oldest_ || forwarded_.empty()) return;
  oldest_ = {base::Duration::max()};
  std::erase_if(forwarded_, [&](const auto& each) {
    const bool expired = each.second.since < cutoff;
    if (expired) failed.unknown.push_back(each.second.id);
    if (!expired) oldest_ = std::min(oldest_, each.second.since);
    return expired;
  });
}

void ProposalTracker::abandon_all(FailedProposals& failed) {
  for (const Appended& proposal : std::exchange(appended_, {}))
    failed.unknown.push_back(proposal.id);
  for (const auto& [index, proposal] : std::exchange(earlier_, {}))
    failed.unknown.push_back(proposal.id);
  for (const auto& [data, sent] : std::exchange(forwarded_, {})) failed.unknown.push_back(sent.id);
}

}  // namespace keelson::node
