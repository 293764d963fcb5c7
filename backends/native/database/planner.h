// Chooses the next step of work on the database file. Pure and not thread-safe.
//
// The work goes in rounds. Each has at most one step of each kind, in this order: a checkpoint, a
// rewrite or a defragmentation in place, verification, reclaiming. So nothing starves, and
// checkpoints go on while a rewrite takes minutes.
//
//   1. A rewrite serves the reasons that held at its first step, and no later ones.
//   2. Nothing is verified or reclaimed while the file is being replaced.
//   3. A failure delays the next attempt, except one that a client waits for.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "api/base/clock.h"
#include "backends/native/database/checkpoint_schedule.h"
#include "backends/native/database/step_result.h"

namespace keelson::native {

class Planner {
 public:
  // Between two steps of verification, and two looks at a file that needs no reclaiming.
  static constexpr base::Duration kInterval = std::chrono::milliseconds(200);

  enum class Task : uint8_t {
    kNothing,  // the round is over
    kSave,
    kSaveAndRecord,
    kRewrite,
    kDefragmentInPlace,
    kVerify,
    kReclaim,
  };
  // For a new file.
  struct Reasons {
    bool checkpoint = false;  // none can be appended to the old one
    bool waste = false;       // its unused pages cannot be reused
    bool defragment = false, reencrypt = false, damage = false;
  };
  struct Observation {
    CheckpointSchedule::Observation log;
    bool defragment = false, reencrypt = false, damage = false;
  };
  struct Step {
    Task task = Task::kNothing;
    base::MonotonicTime started;
    uint64_t wal_bytes = 0;  // as observed then
  };

  // As for CheckpointSchedule.
  Planner(const CheckpointSchedule::Limits& limits, uint64_t recorded)
      : schedule_(limits, recorded) {}

  Task next(base::MonotonicTime now, const Observation& seen);
  // `saved` is the index of the file after the step. A start or a stop may also report a checkpoint
  // that next() has not chosen, and the rewrite that this needs.
  void report(const Step& step, Outcome outcome, base::MonotonicTime now, uint64_t saved);

  // Whether a rewrite or a defragmentation in place is under way.
  bool busy() const { return first_step_.has_value() || in_place_; }
  // Whether the next round begins with a checkpoint that a step waits for.
  bool saves_next() const { return save_first_; }
  // Of the current or last rewrite. `checkpoint` and `waste` are also set while one is awaited.
  const Reasons& reasons() const { return reasons_; }
  const CheckpointSchedule& schedule() const { return schedule_; }

 private:
  enum class Stage : uint8_t { kSave, kReplace, kVerify, kReclaim, kEnd };

  Task checkpoint(base::MonotonicTime now, CheckpointSchedule::Observation log);
  Task replacement(base::MonotonicTime now, const Observation& seen);
  void on_save(const Step& step, Outcome outcome, base::MonotonicTime now, uint64_t saved);
  void on_rewrite(const Step& step, Outcome outcome, base::MonotonicTime now, uint64_t saved);
  void on_reclaim(const Step& step, Outcome outcome, base::MonotonicTime now);

  CheckpointSchedule schedule_;
  Stage stage_ = Stage::kSave;
  Reasons reasons_;
  std::optional<Step> first_step_;  // of the rewrite that is under way
  bool in_place_ = false;           // a defragmentation goes on without a copy
  bool save_first_ = false;         // reclaiming waits for a checkpoint
  base::MonotonicTime rewrite_at_, optional_rewrite_at_, verify_at_, reclaim_at_;
};

}  // namespace keelson::native
