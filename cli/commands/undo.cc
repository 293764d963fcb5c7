#include "cli/commands/undo.h"

#include <algorithm>
#include <iostream>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/base/seconds.h"
#include "api/base/utf8.h"
#include "cli/commands/json_text.h"
#include "cli/commands/output.h"
#include "cli/commands/past_access.h"
#include "cli/commands/plan_report.h"
#include "cli/commands/undo_flags.h"
#include "cli/undo/plan/take_back.h"

namespace keelson::cli {

namespace {

constexpr char kHowToName[] =
    "to write or delete such an object all the same, add it to the command as TYPE/NAME";

bool operator_agrees() {
  print_to_stderr("Go ahead? [y/N] ");
  std::string answer;
  if (!std::getline(std::cin, answer)) print_to_stderr("\n");
  answer = absl::AsciiStrToLower(absl::StripAsciiWhitespace(answer));
  return answer == "y" || answer == "yes";
}

// Adds what to try if the past lacks the deletion or the revision.
absl::Status with_remedy(const absl::Status& error, PastSource source, bool has_target) {
  const bool lacks_deletion = !has_target && absl::IsNotFound(error);
  const bool is_beyond_reach = absl::IsNotFound(error) || absl::IsOutOfRange(error);
  std::string remedy;
  if (source == PastSource::kSnapshot && lacks_deletion)
    remedy = "; if it was taken before the deletion, pass its last revision as --to-revision";
  if (source == PastSource::kServer && is_beyond_reach)
    remedy = "; to go further back, pass --backup-url";
  return {error.code(), base::error_text(error) + remedy};
}

class UndoRun {
 public:
  UndoRun(const FlagValues& flags, PastAccess& access, undo::UndoOptions options)
      : flags_(flags),
        access_(access),
        json_(wants_json(flags)),
        controllers_stopped_(options.controllers_stopped),
        job_(std::move(options),
             {access.past(), access.server(), access.values(), access.backups().runtime().parts(),
              [&access] { return access.make_state(); },
              [this](const std::string& sentence) { tell(sentence); },
              std::bind_front(&BackupAccess::show_progress, &access.backups())}) {}

  absl::Status prepare() {
    absl::Status status = job_.prepare();
    access_.backups().progress().end();
    return status;
  }

  // REQUIRES: prepare() succeeded.
  absl::Status run() {
    show_plan();
    absl::Status status = carry_out();
    access_.backups().progress().end();
    if (json_) print_result(json_line(result_json(status)));
    if (!json_ && !take_back_.empty())
      print_result("To take this undo back:\n  " + absl::StrJoin(take_back_, "\n  ") + "\n");
    flush_results();
    return status;
  }

 private:
  void tell(const std::string& sentence) {
    access_.backups().progress().end();
    flush_results();
    print_message(sentence);
  }

  void show(const std::string& text) {
    if (!json_) print_result(text);
    flush_results();
  }

  void show_plan() {
    const backup::RestoreReport& point = job_.point();
    std::string heading = absl::StrCat("Going back to revision ", point.revision);
    heading += point.timeline.empty() ? " of " + access_.past().name()
                                      : " at " + backup::time_text(point.time);
    if (job_.request().mistake == undo::Mistake::kDeletion)
      heading += ", before the deletion began";
    const undo::Plan& plan = job_.plan();
    show(heading + ".\n\n" +
         (plan.steps.empty() ? "" : steps_text(job_.states(), plan.steps) + "\n") +
         "Plan: " + totals_text(plan) + ".\n");
    for (const std::string& note : point.notes) tell("note: " + note);
    print_findings(job_.states(), plan.findings, kHowToName);
    shown_ = plan;
  }

  // The plan was made again once the controllers had stopped.
  void show_additions() {
    std::set<std::string> seen;
    for (const undo::Step& step : shown_.steps) seen.insert(step.key);
    for (const undo::Finding& finding : shown_.findings) seen.insert(finding.text(job_.states()));
    undo::Plan added = job_.plan();
    std::erase_if(added.steps, [&](const auto& step) { return seen.contains(step.key); });
    std::erase_if(added.findings,
                  [&](const auto& finding) { return seen.contains(finding.text(job_.states())); });
    if (!added.steps.empty())
      show("These were deleted meanwhile:\n" + steps_text(job_.states(), added.steps));
    print_findings(job_.states(), added.findings, kHowToName);
    take_back_ = undo::take_back_commands(job_.states(), job_.request(), job_.plan(),
                                          outcome_.revision_before, connection_flags(flags_));
  }

  absl::Status carry_out() {
    if (job_.plan().steps.empty()) return verdict();
    KEELSON_RETURN_IF_ERROR(job_.check_store());
    // An operator who has to stop the controllers does so after the dry run.
    const absl::Status ready = job_.check_controllers();
    if (flags_.boolean("dry-run")) {
      if (!ready.ok()) tell("warning: " + base::error_text(ready));
      show("Dry run: nothing was written.\n");
      return verdict();
    }
    KEELSON_RETURN_IF_ERROR(ready);
    if (!flags_.boolean("yes")) {
      if (!controllers_stopped_) tell("This pauses and restarts kube-controller-manager.");
      if (!operator_agrees())
        return absl::CancelledError("nothing was written; answer y, or pass --yes");
      // The answer may have taken hours.
      KEELSON_RETURN_IF_ERROR(job_.check_store());
      KEELSON_RETURN_IF_ERROR(job_.check_controllers());
    }
    if (const absl::Status written = job_.write([this] { show_additions(); }, outcome_);
        !written.ok()) {
      const char* state = outcome_.revision_before == 0 ? "; no object was written"
                                                        : "; repeat the command to finish";
      return {written.code(), base::error_text(written) + state};
    }
    KEELSON_RETURN_IF_ERROR(base::with_context("the objects are written, but not checked",
                                               job_.check_survival(outcome_)));
    KEELSON_RETURN_IF_ERROR(verdict());
    show("Done: " + totals_text(job_.plan()) + ".\n");
    if (controllers_stopped_) tell("Start the controllers now. Then repeat this with --dry-run.");
    return absl::OkStatus();
  }

  // Fails if something that the operator has asked for is not as it was.
  absl::Status verdict() {
    const undo::States states = job_.states();
    for (const std::string& key : outcome_.conflicts)
      tell("warning: " + states.describe(key) +
           " was not written, because a client has changed it");
    for (const std::string& key : outcome_.losses)
      tell("warning: " + states.describe(key) + " was deleted again");
    for (const std::string& key : outcome_.relapses)
      tell("warning: " + states.describe(key) + " was changed back after the undo");
    if (!outcome_.conflicts.empty() || !outcome_.losses.empty() || !outcome_.relapses.empty()) {
      return absl::AbortedError(
          "not all objects have survived; stop the operator or deployment tool that changes them, "
          "and repeat the command");
    }
    for (const undo::Finding& finding : job_.plan().findings) {
      if (undo::defeats_request(finding, job_.request()))
        return absl::FailedPreconditionError(finding.text(states));
    }
    return absl::OkStatus();
  }

  nlohmann::ordered_json result_json(const absl::Status& status) const {
    const auto printable = [](std::vector<std::string> keys) {
      for (std::string& key : keys) key = base::printable(key);
      return keys;
    };
    const backup::RestoreReport& point = job_.point();
    nlohmann::ordered_json out = {{"revision", point.revision}};
    if (!point.timeline.empty()) out["time"] = backup::time_text(point.time);
    out["dry_run"] = flags_.boolean("dry-run");
    out.update(plan_json(job_.states(), job_.plan()));
    out["conflicts"] = printable(outcome_.conflicts);
    out["lost"] = printable(outcome_.losses);
    out["changed_back"] = printable(outcome_.relapses);
    if (outcome_.pause) out["pause_seconds"] = base::seconds(*outcome_.pause);
    out["take_back"] = take_back_;
    out["error"] = base::error_text(status);
    return out;
  }

  const FlagValues& flags_;
  PastAccess& access_;
  const bool json_, controllers_stopped_;
  undo::UndoJob job_;
  undo::Plan shown_;
  undo::UndoOutcome outcome_;
  std::vector<std::string> take_back_;
};

}  // namespace

absl::Status run_undo(const FlagValues& flags) {
  KEELSON_ASSIGN_OR_RETURN(undo::UndoOptions options, parse_undo_flags(flags));
  KEELSON_ASSIGN_OR_RETURN(const PastSource source, choose_past_source(flags));
  options.waits_for_archive = source == PastSource::kBackup;
  const bool has_target = options.has_target();
  PastAccess access;
  KEELSON_RETURN_IF_ERROR(access.open(flags, {.source = source,
                                              .server = EndpointUse::kChange,
                                              .timeline_of = options.target,
                                              .server_prefix = options.root,
                                              .reads_again = true}));
  UndoRun run(flags, access, std::move(options));
  if (const absl::Status prepared = run.prepare(); !prepared.ok())
    return with_remedy(prepared, source, has_target);
  return run.run();
}

}  // namespace keelson::cli
