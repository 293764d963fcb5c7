// One pass over the leaves of bucket `key`, oldest first, in small transactions. It drops compacted
// rows, joins small leaves and, to shrink the file, moves leaves away from its end.
//
// etcd numbers a key's versions by counting its rows, so a row may leave the file only after all
// older rows of its key. The order of the pass ensures that for rows up to a compaction that had
// finished when it began, and it removes no later ones.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "backends/contract/checkpoint.h"
#include "backends/native/database/database_file.h"
#include "backends/native/database/step_result.h"

namespace keelson::native {

// For one file. Checkpoints may be appended between steps. One thread.
class ReclaimPass {
 public:
  ReclaimPass(const backends::CheckpointSource& source, bool shrinks);

  // Copies about `max_bytes` at most. The file has the same state afterwards, whatever the result.
  // kNeedsCheckpoint, kDone or a failure, which is DataLoss if a leaf is damaged or cannot be read.
  // REQUIRES: !done(), and file.contents().
  StepResult step(DatabaseFile& file, const backends::CheckpointSource& source, PacedFile& out,
                  uint64_t max_bytes);
  bool done() const { return done_; }
  bool shrinks() const { return shrinks_; }
  Revision compacted() const { return compacted_; }

 private:
  // The leaves [begin, end) that one step looks at.
  struct Window {
    const std::vector<bbolt::Child>& leaves;
    size_t begin = 0, end = 0;
    std::vector<model::RowId> live = {};  // the rows that the state has there

    values::RowRange rows(size_t leaf) const;
    size_t live_rows(size_t leaf) const;
  };
  // What a step changes.
  struct Moves {
    std::vector<values::RowRange> replaced;
    std::vector<values::RowPlace> places;
    absl::Status damage;
  };

  Window window(const FileContents& contents, const backends::CheckpointSource& source) const;
  bool has_dead_rows(const Window& window, size_t leaf) const;
  bool is_dead(const Window& window, size_t leaf) const;
  std::vector<bool> choose(Window& window, uint64_t evacuate_from, uint64_t max_bytes) const;
  StepResult replace(const Window& window, const std::vector<bool>& chosen, uint64_t evacuate_from,
                     DatabaseFile& file, PacedFile& out) const;
  absl::Status copy(const Window& window, size_t leaf, base::File& file,
                    bbolt::Transaction& transaction, Moves& moves) const;

  const std::string finished_row_;
  const Revision compacted_;  // -1: no row is removed
  const bool shrinks_;
  size_t next_leaf_ = 0;
  bool done_ = false;
};

}  // namespace keelson::native
