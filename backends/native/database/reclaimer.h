// Keeps the database file small without a second copy of it. It does the steps that reclaim_plan.h
// chooses. See docs/decisions/0017-page-reuse.md.
#pragma once

#include <memory>
#include <optional>

#include "backends/native/database/database_file.h"
#include "backends/native/database/reclaim_pass.h"
#include "backends/native/database/reclaim_plan.h"
#include "backends/native/options.h"
#include "backends/native/space/disk_ledger.h"

namespace keelson::native {

// Whether a compaction of `source` has been scheduled and has not finished.
bool is_compacting(const backends::CheckpointSource& source);

// One thread.
class Reclaimer {
 public:
  // `clock` and `disk` outlive it.
  Reclaimer(const NativeOptions& options, const base::Clock& clock, const DiskLedger& disk)
      : clock_(clock), disk_(disk), plan_(options.file_slack_bytes, options.quota_bytes) {}

  // Does a bounded amount of what is due. Results as for ReclaimPass::step(), and kMore. kBlocked
  // if another process may be reading the file, or kNeedsRewrite if a new one is then worthwhile.
  // REQUIRES: file.contents().
  StepResult step(DatabaseFile& file, const backends::CheckpointSource& source, PacedFile& out);
  // Whether step() has more to do at once.
  bool busy() const { return plan_.busy(); }
  // See ReclaimPlan.
  void defragment() { plan_.defragment(); }

 private:
  ReclaimFacts facts_of(const DatabaseFile& file, const backends::CheckpointSource& source) const;
  StepResult continue_pass(const ReclaimDecision& decision, DatabaseFile& file,
                           const backends::CheckpointSource& source, PacedFile& out);
  StepResult finish(ReclaimAction action, const absl::Status& status);
  StepResult result_of(const absl::Status& status) const;

  const base::Clock& clock_;
  const DiskLedger& disk_;
  ReclaimPlan plan_;
  std::weak_ptr<values::RowFile> file_;
  std::optional<ReclaimPass> pass_;  // the last that has begun
};

}  // namespace keelson::native
