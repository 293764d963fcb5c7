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

void ProposalTracker::forwarded(core::Entry entry, ProposalId id, base::MonotonicTime now) {
  KEELSON_CHECK(entry.owner != nullptr, "a forwarded entry must own its data");
  const std::string_view data = entry.data;
  oldest_ = std::min(oldest_, now);
  forwarded_.emplace(data, Forwarded{std::move(entry), id, now});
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
    const bool expired = each.second.sent_at < cutoff;
    if (expired) failed.unknown.push_back(each.second.id);
    if (!expired) oldest_ = std::min(oldest_, each.second.sent_at);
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
