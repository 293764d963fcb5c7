// Evicts values and brings them back, by replacing a record with a copy that lacks or has its
// value. ValueCache has the policy. [writer]
//
// Invariants
//  V1 An evicted record's revision is at most ValueStore::stored_through().
//  V2 Nothing is replaced while a reader holds records by address (RecordPin).
#pragma once

#include "absl/functional/function_ref.h"
#include "backends/state/engine/records.h"

namespace keelson::engine {

// The arguments outlive it. REQUIRES: the cache has a ValueStore whenever a method is called.
class Evictor {
 public:
  Evictor(const CellTable& cells, const RevisionLog& log, Records& records, ValueCache& cache)
      : cells_(cells), log_(log), records_(records), cache_(cache) {}

  // Takes in the values that readers have offered, then evicts while `over`, for a number of steps
  // that follows what was added since the last slice. False if no stored value is left to evict.
  bool slice(absl::FunctionRef<bool()> over);
  // One step, among the rows up to `stored`. False likewise.
  bool evict_next(Revision stored);

 private:
  model::Record* next_row(model::RowId& sweep, Revision stored, bool& swept) const;
  void restore_value(model::RecordRef loaded);
  void evict_unless_used(model::Record* record);

  const CellTable& cells_;
  const RevisionLog& log_;
  Records& records_;
  ValueCache& cache_;
};

}  // namespace keelson::engine
