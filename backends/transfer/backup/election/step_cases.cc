#include "backends/transfer/backup/election/step_cases.h"

#include "api/base/case_table.h"
#include "api/base/check.h"

namespace keelson::backup::election {

namespace {

bool is_last_step(const StepSituation& step) {
  return step.request.demand == Demand::kStop;
}

bool keeps_running(const StepSituation& step) {
  return !is_last_step(step);
}

bool on_timeline(const StepSituation& step) {
  return step.memory.tip() != nullptr;
}

bool without_timeline(const StepSituation& step) {
  return !on_timeline(step);
}

bool is_standby(const StepSituation& step) {
  KEELSON_CHECK(on_timeline(step), "only a head names a writer");
  return step.memory.tip()->head.writer_id != step.config.writer_id;
}

bool all_archived(const StepSituation& step) {
  return !step.request.has_changes;
}

bool holds_timeline(const StepSituation& step) {
  return std::holds_alternative<Writing>(step.memory.state);
}

constexpr base::Case<StepSituation, StepStart> kStartCases[] = {
    // A destination that is down must not delay the exit of a member that has nothing to write.
    {"idle standby stops", {is_last_step, on_timeline, is_standby, all_archived}, StepStart::kSkip},
    // Anything else depends on what the destination holds.
    {"step", {base::otherwise}, StepStart::kRun},
};

constexpr base::Case<StepSituation, StepEnd> kEndCases[] = {
    // The warnings are a file of the timeline, which any member or the operator may change.
    {"running on a timeline", {keeps_running, on_timeline}, StepEnd::kRefreshWarnings},
    // A later step finds or starts one.
    {"running without a timeline", {keeps_running}, StepEnd::kNothing},
    // The caller repeats the step.
    {"stop held up by a claim", {&StepSituation::held_up}, StepEnd::kNothing},
    // The operator must learn that the backup lacks the last changes.
    {"stop without a timeline",
     {without_timeline, &StepSituation::has_buffered_changes},
     StepEnd::kReportUnarchived},
    // The next writer then need not wait for the head to stand still.
    {"writer stops", {holds_timeline}, StepEnd::kRelease},
    // The head is not this member's to change.
    {"other member stops", {base::otherwise}, StepEnd::kNothing},
};

}  // namespace

StepStart choose_start(const StepSituation& step) {
  return base::select_case(kStartCases, step).outcome;
}

StepEnd choose_end(const StepSituation& step) {
  return base::select_case(kEndCases, step).outcome;
}

}  // namespace keelson::backup::election
