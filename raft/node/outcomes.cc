#include "raft/node/outcomes.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"

namespace keelson::node {

void Outcomes::appended(Index index, Term term, ProposalId id) {
  if (!led_.empty() && led_.back().term != term) {
    for (const Place& place : std::exchange(led_, {})) earlier_.emplace(place.index, place);
  }
  KEELSON_CHECK(led_.empty() || led_.back().index < index, "a leader appends in index order");
  led_.push_back({index, term, id});
}

void Outcomes::forwarded(core::Entry entry, ProposalId id, base::MonotonicTime now) {
  const std::string_view data = entry.data;
  forwarded_.emplace(data, Sent{std::move(entry), id, now});
}

// Another entry in its place means that it can never be committed; a snapshot tells nothing.
ProposalId Outcomes::at_its_place(const Place& place, const core::Entry& entry, Lost& lost) {
  if (place.index == entry.index && place.term == entry.term) return place.id;
  (place.index == entry.index ? lost.refused : lost.unknown).push_back(place.id);
  return 0;
}

ProposalId Outcomes::committed(const core::Entry& entry, Lost& lost) {
  ProposalId id = 0;
  while (!led_.empty() && led_.front().index <= entry.index) {
    id = std::max(id, at_its_place(led_.front(), entry, lost));
    led_.pop_front();
  }
  while (!earlier_.empty() && earlier_.begin()->first <= entry.index) {
    id = std::max(id, at_its_place(earlier_.begin()->second, entry, lost));
    earlier_.erase(earlier_.begin());
  }
  if (id != 0 || forwarded_.empty()) return id;
  const auto sent = forwarded_.find(entry.data);
  if (sent == forwarded_.end()) return 0;
  id = sent->second.id;
  forwarded_.erase(sent);
  return id;
}

void Outcomes::expire(base::MonotonicTime then, Lost& lost) {
  std::erase_if(forwarded_, [&](const auto& each) {
    const bool late = each.second.at < then;
    if (late) lost.unknown.push_back(each.second.id);
    return late;
  });
}

void Outcomes::give_up(Lost& lost) {
  for (const Place& place : std::exchange(led_, {})) lost.unknown.push_back(place.id);
  for (const auto& [index, place] : std::exchange(earlier_, {})) lost.unknown.push_back(place.id);
  for (const auto& [data, sent] : std::exchange(forwarded_, {})) lost.unknown.push_back(sent.id);
}

}  // namespace keelson::node
