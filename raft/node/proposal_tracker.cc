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
  if (!appended_.empty())
    KEELSON_CHECK(appended_.back().index < index, "P2: a leader appends in index order");
  appended_.push_back({index, term, id});
}

void ProposalTracker::forwarded(Forwarded proposal) {
  KEELSON_CHECK(proposal.entry.owner != nullptr, "a forwarded entry must own its data");
  const uint64_t number = ++last_number_;
  if (proposal.bound_to == Term()) {
    last_irrevocable_ = number;
  } else {
    KEELSON_CHECK(!has_undecided(proposal.bound_to), "P1: bound proposals are of one term");
    bound_term_ = proposal.bound_to;
    ++bound_;
  }
  oldest_ = std::min(oldest_, proposal.since);
  const std::string_view data = proposal.entry.data;
  forwarded_.emplace(data, Sent{std::move(proposal), number});
}

ProposalTracker::SentByData::iterator ProposalTracker::forget(SentByData::iterator sent) {
  if (sent->second.proposal.bound_to != Term()) {
    KEELSON_CHECK(bound_ > 0, "every bound proposal is counted");
    --bound_;
  }
  return forwarded_.erase(sent);
}

ProposalId ProposalTracker::committed(const core::Entry& entry, FailedProposals& failed) {
  const ProposalId id = take_appended(entry, failed);
  return id != 0 ? id : take_forwarded(entry);
}

// If a different entry commits at its index, the proposal can never commit. If a snapshot skipped
// the index, the outcome is unknown.
ProposalId ProposalTracker::resolve(const Appended& proposal, const core::Entry& entry,
                                    FailedProposals& failed) {
  if (proposal.index != entry.index) {
    failed.unknown.push_back(proposal.id);
    return 0;
  }
  if (proposal.term != entry.term) {
    failed.refused.push_back(proposal.id);
    return 0;
  }
  return proposal.id;
}

ProposalId ProposalTracker::take_appended(const core::Entry& entry, FailedProposals& failed) {
  ProposalId id = 0;
  while (!appended_.empty() && appended_.front().index <= entry.index) {
    id = std::max(id, resolve(appended_.front(), entry, failed));
    appended_.pop_front();
  }
  while (!earlier_.empty() && earlier_.begin()->first <= entry.index) {
    id = std::max(id, resolve(earlier_.begin()->second, entry, failed));
    earlier_.erase(earlier_.begin());
  }
  return id;
}

ProposalId ProposalTracker::take_forwarded(const core::Entry& entry) {
  if (forwarded_.empty()) return 0;
  const auto sent = forwarded_.find(entry.data);
  if (sent == forwarded_.end()) return 0;
  const ProposalId id = sent->second.proposal.id;
  last_irrevocable_ = std::max(last_irrevocable_, sent->second.number);
  forget(sent);
  return id;
}

// The terms of committed entries never decrease, so no entry of an earlier term can follow.
std::vector<ProposalTracker::Forwarded> ProposalTracker::take_lost(Term term,
                                                                   FailedProposals& failed) {
  if (!has_undecided(term)) return {};
  std::map<uint64_t, Forwarded> lost;  // by number
  for (auto sent = forwarded_.begin(); sent != forwarded_.end();) {
    if (sent->second.proposal.bound_to == Term()) {
      ++sent;
      continue;
    }
    lost.emplace(sent->second.number, sent->second.proposal);
    sent = forget(sent);
  }
  KEELSON_CHECK(bound_ == 0, "P1: all bound proposals are lost together");
  std::vector<Forwarded> retried;
  for (auto& [number, proposal] : lost) {
    if (number < last_irrevocable_) {
      failed.refused.push_back(proposal.id);  // it would take effect after a later one
    } else {
      retried.push_back(std::move(proposal));
    }
  }
  return retried;
}

void ProposalTracker::on_snapshot() {
  for (auto& [data, sent] : forwarded_) sent.proposal.bound_to = Term();
  bound_ = 0;
}

void ProposalTracker::expire(base::MonotonicTime cutoff, FailedProposals& failed) {
  if (cutoff <= oldest_) return;
  oldest_ = {base::Duration::max()};
  for (auto sent = forwarded_.begin(); sent != forwarded_.end();) {
    const Forwarded& proposal = sent->second.proposal;
    if (proposal.since < cutoff) {
      failed.unknown.push_back(proposal.id);
      sent = forget(sent);
    } else {
      oldest_ = std::min(oldest_, proposal.since);
      ++sent;
    }
  }
}

void ProposalTracker::abandon_all(FailedProposals& failed) {
  for (const Appended& proposal : std::exchange(appended_, {}))
    failed.unknown.push_back(proposal.id);
  for (const auto& [index, proposal] : std::exchange(earlier_, {}))
    failed.unknown.push_back(proposal.id);
  for (const auto& [data, sent] : std::exchange(forwarded_, {}))
    failed.unknown.push_back(sent.proposal.id);
  bound_ = 0;
}

}  // namespace keelson::node
