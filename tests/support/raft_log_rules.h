// The invariants I4 and I5 of raft/core/invariants.h, which take a scan of the whole log.
#pragma once

#include "raft/core/raft.h"

namespace keelson::tests {

// A description of the violated one, or null.
inline const char* violated_log_invariant(const core::Raft& raft) {
  const core::Log& log = raft.log();
  Term term = log.before().term;
  int changes = 0;
  for (Index i = log.before().index.next(); i <= log.last().index; i = i.next()) {
    const core::Entry& entry = log.at(i);
    if (entry.term < term) return "I4: terms never decrease along the log";
    term = entry.term;
    if (i > raft.commit() && entry.type != core::EntryType::kNormal) ++changes;
  }
  if (term > raft.term()) return "I4: no entry's term exceeds the current term";
  if (changes > 1) return "I5: at most one configuration change is uncommitted";
  return nullptr;
}

}  // namespace keelson::tests
