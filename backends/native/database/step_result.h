// How a bounded step of work on the database file has ended.
#pragma once

#include <cerrno>
#include <cstdint>

#include "absl/status/status.h"
#include "api/base/file.h"

namespace keelson::native {

enum class Outcome : uint8_t {
  kDone,
  kMore,             // another step of the same task is due
  kPostponed,        // the store's state cannot be had now, or has been replaced
  kNeedsCheckpoint,  // before the task can go on
  kNeedsRewrite,     // the task cannot be done in this file
  kBlocked,          // the file may not be changed now, as while another process reads it
  kNoRoom,
  kFailed,
  // With these two the step is not over. The same call continues it, and nothing else may change
  // the file meanwhile.
  kWaitsForWal,  // until SavedIndex reports that the WAL has caught up with the store
  kPauses,       // for the WAL's syncs; see checkpoint_pace.h
};

struct [[nodiscard]] StepResult {
  Outcome outcome = Outcome::kDone;
  absl::Status error = {};  // set with kBlocked, kNoRoom and kFailed

  // No errno but ENOSPC has a meaning of its own.
  static StepResult of(const absl::Status& error) {
    if (error.ok()) return {};
    return {base::errno_of(error) == ENOSPC ? Outcome::kNoRoom : Outcome::kFailed, error};
  }
  bool done() const { return outcome == Outcome::kDone; }
  bool suspended() const { return outcome == Outcome::kWaitsForWal || outcome == Outcome::kPauses; }
  bool failed() const { return outcome == Outcome::kNoRoom || outcome == Outcome::kFailed; }
};

}  // namespace keelson::native
