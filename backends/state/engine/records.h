// Counts the memory of the state's records, frees them, and replaces one with a copy. [writer]
//
// Two pointers lead to a record: its log entry, and either its cell or the key's next version.
// Readers see the record or its copy, and the epochs free the record.
#pragma once

#include <cstdint>
#include <optional>

#include "backends/state/engine/cell_table.h"
#include "backends/state/engine/epoch.h"
#include "backends/state/engine/revision_log.h"
#include "backends/state/engine/value_cache.h"

namespace keelson::engine {

// What points to a record in its chain: the next version or, without one, the cell.
struct ChainLink {
  Cell* cell;
  model::Record* successor;
};

// The arguments outlive it.
class Records {
 public:
  Records(Epochs& epochs, const CellTable& cells, RevisionLog& log, ValueCache& cache)
      : epochs_(epochs), cells_(cells), log_(log), cache_(cache) {}

  int64_t bytes() const { return bytes_; }
  // Of freed records that the epochs still keep for a reader.
  int64_t retired_bytes() const { return retired_bytes_; }
  // Appends a row to the log, which takes over the reference.
  void append(model::Record* record);
  // REQUIRES: the record is unreachable once the next view is published.
  void free(model::Record* record);

  // None if the record has more than `depth` newer versions. Adds those that it passed to
  // `visited`.
  std::optional<ChainLink> find_link(const model::Record& record, size_t depth,
                                     size_t& visited) const;
  // Takes over the reference of `copy`.
  void replace(ChainLink link, model::Record* record, model::Record* copy);

 private:
  void count(const model::Record& record);

  Epochs& epochs_;
  const CellTable& cells_;
  RevisionLog& log_;
  ValueCache& cache_;
  int64_t bytes_ = 0, retired_bytes_ = 0;
};

}  // namespace keelson::engine
