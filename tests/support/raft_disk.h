// What one member of a simulated cluster has on its disk: Raft's log and state, and how far its
// store has come. A crash cuts it back to what was synced, or to any point behind that.
#pragma once

#include <deque>

#include "api/base/ids.h"
#include "raft/core/output.h"
#include "raft/core/raft.h"
#include "tests/support/seeded_random.h"

namespace keelson::tests {

struct RaftDisk {
  core::Position before;  // `entries` begin behind it
  std::deque<core::Entry> entries;
  core::HardState state;
  Index synced_commit;  // survives a crash; a commit index alone is not synced
  Index store;          // the store surely has the entries up to here

  core::Position last() const;
  // Whether the entry is there, or was and is compacted.
  bool has(core::Position position) const;

  void save(const core::Output& output);
  // The machine dies while `output` is saved: some first part of it is there.
  void save_partly(const core::Output& output, SeededRandom& random);
  // An unsynced commit is lost, and what the store has behind `store`. With `luck` one may not be,
  // and the store, which had `applied`, has any point up to there.
  void crash(Index applied, SeededRandom* luck);
  // REQUIRES: the store has it.
  void compact(Index index);

  // What Raft starts from. `members`: those of the entry `store`.
  core::RestoredState restored(const core::Members& members) const;

 private:
  void append(const core::Entry& entry);
};

}  // namespace keelson::tests
