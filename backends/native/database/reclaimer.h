// Keeps the database file small without a second copy of it: it runs the passes that are due, and
// frees the pages that they replace. See docs/decisions/0017-page-reuse.md.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>

#include "backends/native/database/database_file.h"
#include "backends/native/database/disk_budget.h"
#include "backends/native/database/reclaim_pass.h"
#include "backends/native/database/reclaim_schedule.h"
#include "backends/native/options.h"

namespace keelson::native {

// What the file would take with only the rows of `source`, in bytes.
uint64_t live_bytes(const backends::CheckpointSource& source, const FileContents& contents);

// One thread. A step with another file starts anew.
class Reclaimer {
 public:
  // Both outlive it.
  Reclaimer(const NativeOptions& options, const base::Clock& clock)
      : options_(options), clock_(clock) {}

  // Does a bounded amount of what is due. Results as for ReclaimPass::step(), kMore and kBlocked.
  // REQUIRES: file.contents().
  StepResult step(DatabaseFile& file, const backends::CheckpointSource& source, PacedFile& out,
                  const DiskBudget::State& disk);
  // Whether step() has more to do at once.
  bool busy() const { return pass_.has_value() || !todo_.empty(); }
  // Makes the next steps remove all compacted rows, shrink the file and erase its free pages.
  void defragment();

 private:
  enum class Task : uint8_t { kRemove, kShrink, kTruncate, kErase };

  void plan(const DatabaseFile& file, const backends::CheckpointSource& source,
            const DiskBudget::State& disk);
  StepResult finish(Task task, DatabaseFile& file, PacedFile& out);

  const NativeOptions& options_;
  const base::Clock& clock_;
  std::weak_ptr<values::RowFile> file_;
  std::optional<ReclaimSchedule> schedule_;
  std::optional<ReclaimPass> pass_;
  std::deque<Task> todo_;  // after the pass
};

}  // namespace keelson::native
