// Decides what the next step of reclaiming does: the table in reclaim_plan.cc. reclaimer.h does it.
// See docs/decisions/0017-page-reuse.md. Pure and not thread-safe. Sizes are in bytes.
#pragma once

#include <cstdint>
#include <deque>
#include <string_view>

#include "api/base/clock.h"
#include "backends/native/database/reclaim_schedule.h"
#include "backends/native/space/disk_level.h"

namespace keelson::native {

// The database file and its disk, before a step.
struct ReclaimFacts {
  uint64_t file_bytes = 0;
  uint64_t live_bytes = 0;        // what the rows of the state would take
  uint64_t leaf_bytes = 0;        // what the file's rows take, with compacted ones and padding
  uint64_t other_bytes = 0;       // the pages in use that are no leaves of those rows
  uint64_t free_bytes = 0;        // pages that can be reused
  uint64_t replaced_bytes = 0;    // pages that can be reused once no reader needs them
  uint64_t end_of_pages = 0;      // the file has nothing of use from here on
  Revision compacted = -1;        // the last compaction that has finished
  bool compacting = false;        // a later one has not
  bool needs_checkpoint = false;  // which moves the small buckets
  DiskLevel disk = DiskLevel::kAmple;
  uint64_t disk_room = 0;  // for further writes
  uint64_t disk_margin = 0;
};

enum class ReclaimAction : uint8_t {
  kBlocked,
  kRewrite,
  kCheckpoint,
  kBeginRemoval,  // a pass (reclaim_pass.h) that drops compacted rows
  kBeginShrink,   // one that also moves rows away from the end of the file
  kContinuePass,
  kTruncate,
  kErase,    // the free pages, which still have deleted values
  kRelease,  // replaced pages, and a free end of the file
};

struct ReclaimDecision {
  std::string_view name;  // of the case
  ReclaimAction action = ReclaimAction::kBlocked;
  uint64_t pass_bytes = 0;     // that this step of a pass may copy
  uint64_t min_truncated = 0;  // a shorter free end is left to the file
};

class ReclaimPlan {
 public:
  // As for ReclaimSchedule.
  ReclaimPlan(uint64_t slack, uint64_t quota)
      : slack_(slack), quota_(quota), schedule_(slack, quota) {}

  // The file is another one, so a pass that was under way has ended. What is planned stays,
  // since a client may have asked for it before the first step with this file.
  void on_new_file();
  // Plans what a rewrite would do: remove all compacted rows, shrink the file, erase free pages.
  // A pass that is under way ends; the next starts at the oldest row again, which keeps the order.
  void defragment();

  // Plans the pass that is due, if any. Returns whether there is a step to take.
  bool update(base::MonotonicTime now, const ReclaimFacts& file);
  // `may_change`: no other process is thought to read the file. REQUIRES: update() was true.
  ReclaimDecision decide(const ReclaimFacts& file, bool may_change) const;
  // The action has succeeded; for a pass, it has begun.
  void on_done(ReclaimAction action);
  void on_pass_finished();

  // Whether there is more to do at once.
  bool busy() const { return pass_under_way_ || !planned_.empty(); }

 private:
  uint64_t min_truncated(const ReclaimFacts& file) const;
  bool is_worth_a_copy(const ReclaimFacts& file) const;

  const uint64_t slack_;
  const uint64_t quota_;
  ReclaimSchedule schedule_;
  bool pass_under_way_ = false;
  std::deque<ReclaimAction> planned_;  // after that pass
};

}  // namespace keelson::native
