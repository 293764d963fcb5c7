// The tables for the beginning and the end of a step. cases.h has those for what lies between.
// Pure.
#pragma once

#include <cstdint>

#include "backends/transfer/backup/election/state.h"

namespace keelson::backup {

// What is known without asking the destination.
struct StepRequest {
  Demand demand = Demand::kNone;
  bool has_changes = false;  // with kStop: this member has changes that its last head lacks
  // A file was found to be lost. The head of the present timeline gets at least this
  // Head::broken_at.
  absl::Time broken_at = absl::InfinitePast();
};

enum class StepStart : uint8_t {
  kRun,
  kSkip,  // the step has succeeded
};

// What is left to do after the last action of a step has succeeded.
enum class StepEnd : uint8_t {
  kNothing,
  kRefreshWarnings,   // about missing writes
  kRelease,           // as Action::kRelease
  kReportUnarchived,  // the step fails
};

namespace election {

struct StepSituation {
  const Config& config;
  const Memory& memory;
  const StepRequest& request;
  // Only at the end.
  bool held_up = false;               // the last action was kRetry
  bool has_buffered_changes = false;  // that are not known to be archived
};

StepStart choose_start(const StepSituation& step);
StepEnd choose_end(const StepSituation& step);

}  // namespace election
}  // namespace keelson::backup
