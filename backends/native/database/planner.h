// Chooses the next step of work on the database file: the tables in planner.cc. Pure and not
// thread-safe.
//
// The work goes in rounds. Each has at most one step of each stage, in this order: a checkpoint, a
// rewrite or a defragmentation in place, verification, reclaiming. So nothing starves, and
// checkpoints go on while a rewrite takes minutes.
//
//   1. A rewrite serves the reasons that held at its first step, and no later ones.
//   2. Nothing is verified or reclaimed while the file is being replaced.
//   3. A failure delays the next attempt, except one that a client waits for.
//
// Three other pure parts decide within a step: checkpoint_schedule.h when a checkpoint is due,
// checkpoint_pace.h how fast it is written, and reclaim_plan.h what reclaiming does.
#pragma once

#include <chrono>
#include <cstdint>
#include <variant>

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
  enum class Stage : uint8_t { kSave, kReplace, kVerify, kReclaim, kEnd };
  // For a new file.
  struct Reasons {
    bool checkpoint = false;  // none can be appended to the old one
    bool waste = false;       // its unused pages cannot be reused
    bool defragment = false;  // a client asks
    bool reencrypt = false;
    bool damage = false;
  };
  struct Observation {
    CheckpointSchedule::Observation log;
    bool defragment = false;
    bool reencrypt = false;
    bool damage = false;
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
  // that next() has not chosen, and the rewrite that this needs. REQUIRES: the step is over.
  void report(const Step& step, Outcome outcome, base::MonotonicTime now, uint64_t saved);
  // Whether a rewrite with this outcome is followed by a defragmentation in place.
  static bool goes_on_in_place(const Reasons& reasons, Outcome outcome) {
    return reasons.defragment && outcome == Outcome::kNoRoom;
  }
  // A stop has given up the rewrite or the defragmentation, if one was under way.
  void abandon_replacement();

  // Whether a rewrite or a defragmentation in place is under way.
  bool busy() const { return !std::holds_alternative<KeepingFile>(replacement_); }
  bool defragments_in_place() const { return std::holds_alternative<InPlace>(replacement_); }
  // Whether the next round begins with a checkpoint that a step waits for.
  bool saves_next() const { return save_first_; }
  // Of the current or last rewrite. `checkpoint` and `waste` are also set while one is awaited.
  const Reasons& reasons() const { return reasons_; }
  const CheckpointSchedule& schedule() const { return schedule_; }

 private:
  struct KeepingFile {};
  struct Copying {
    Step first;
  };
  struct InPlace {};  // a defragmentation that found no room for a copy

  Task choose(Stage stage, base::MonotonicTime now, const Observation& seen);
  void on_save(const Step& step, Outcome outcome, base::MonotonicTime now, uint64_t saved);
  void on_rewrite(const Step& step, Outcome outcome, base::MonotonicTime now, uint64_t saved);
  void on_reclaim(const Step& step, Outcome outcome, base::MonotonicTime now);

  CheckpointSchedule schedule_;
  Stage stage_ = Stage::kSave;
  Reasons reasons_;
  std::variant<KeepingFile, Copying, InPlace> replacement_;
  bool save_first_ = false;  // reclaiming waits for a checkpoint

  // The earliest times for the next step of a kind.
  base::MonotonicTime needed_rewrite_at_;
  base::MonotonicTime optional_rewrite_at_;
  base::MonotonicTime verify_at_;
  base::MonotonicTime reclaim_at_;
};

}  // namespace keelson::native
