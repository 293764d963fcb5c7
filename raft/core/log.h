// The in-memory part of the Raft log: the entries after the compaction point. The state machine has
// applied all earlier ones. Raft, not this class, tracks what is saved or committed.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "api/base/ids.h"
#include "raft/core/types.h"

namespace keelson::core {

// The index and term of an entry. {0, 0} is the position before the first entry of a cluster.
struct Position {
  Index index;
  Term term;
  friend bool operator==(const Position&, const Position&) = default;
};

// Invariants: indexes are consecutive and terms never decrease (thesis 3.5). Not thread-safe.
class Log {
 public:
  Log() = default;
  explicit Log(Position before) : before_(before) {}

  Position before() const { return before_; }  // precedes the first entry in memory
  Position last() const;
  size_t size() const { return entries_.size(); }
  uint64_t bytes() const { return bytes_; }  // total size of the entries' data

  // Returns the term at `index`, or nullopt if it is compacted or past the end of the log.
  std::optional<Term> term(Index index) const;
  bool matches(Position position) const { return term(position.index) == position.term; }
  // REQUIRES: before() < index <= last().
  const Entry& at(Index index) const { return entries_[offset(index)]; }
  // Returns the last position at or before `index` whose term is at most `term`. If the search
  // reaches the compacted part of the log, returns the index where it stopped, with term 0.
  Position find_conflict_by_term(Index index, Term term) const;

  // REQUIRES: `entry` has the next index, and at least the term of the last entry.
  void append(Entry entry);
  // Removes the entries after `last`. REQUIRES: before() <= last.
  void truncate_after(Index last);
  // Removes the entries up to and including `index`. REQUIRES: before() <= index <= last().
  void compact(Index index);

  // Appends entries to `out`, starting at `from`, up to `max_bytes` of data. The first entry is
  // copied whatever its size. REQUIRES: before() < from <= last() + 1.
  void copy(Index from, uint64_t max_bytes, std::vector<Entry>& out) const;

 private:
  size_t offset(Index index) const { return index.value() - before_.index.value() - 1; }

  Position before_;
  std::deque<Entry> entries_;
  uint64_t bytes_ = 0;
};

}  // namespace keelson::core
