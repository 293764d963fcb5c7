#include "raft/core/log.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"

namespace keelson::core {

Position Log::last() const {
  return entries_.empty() ? before_ : Position{entries_.back().index, entries_.back().term};
}

std::optional<Term> Log::term(Index index) const {
  if (index == before_.index) return before_.term;
  if (index < before_.index || index > last().index) return std::nullopt;
  return at(index).term;
}

Position Log::find_conflict_by_term(Index index, Term term) const {
  if (index < before_.index) return {index, Term()};
  const Index from = std::min(index, last().index);
  const auto end = entries_.begin() + static_cast<ptrdiff_t>(offset(from.next()));
  const auto above = std::upper_bound(entries_.begin(), end, term,
                                      [](Term t, const Entry& entry) { return t < entry.term; });
  if (above != entries_.begin()) return {std::prev(above)->index, std::prev(above)->term};
  return {before_.index, before_.term <= term ? before_.term : Term()};
}

void Log::append(Entry entry) {
  const Position tail = last();
  KEELSON_CHECK(entry.index == tail.index.next(), "the log has a gap");
  KEELSON_CHECK(entry.term >= tail.term, "terms decrease along the log");
  bytes_ += entry.data.size();
  entries_.push_back(std::move(entry));
}

void Log::truncate_after(Index last) {
  KEELSON_CHECK(last >= before_.index, "truncation before the start of the log");
  while (!entries_.empty() && entries_.back().index > last) {
    bytes_ -= entries_.back().data.size();
    entries_.pop_back();
  }
}

void Log::compact(Index index) {
  const std::optional<Term> at_index = term(index);
  KEELSON_CHECK(at_index.has_value(), "compaction outside of the log");
  while (!entries_.empty() && entries_.front().index <= index) {
    bytes_ -= entries_.front().data.size();
    entries_.pop_front();
  }
  before_ = {index, *at_index};
}

void Log::copy(Index from, uint64_t max_bytes, std::vector<Entry>& out) const {
  KEELSON_CHECK(from > before_.index && offset(from) <= size(), "copy from outside of the log");
  const auto first = entries_.begin() + static_cast<ptrdiff_t>(offset(from));
  auto end = first;
  for (uint64_t bytes = 0; end != entries_.end(); ++end) {
    bytes += end->data.size();
    if (end != first && bytes > max_bytes) break;
  }
  out.insert(out.end(), first, end);
}

}  // namespace keelson::core
