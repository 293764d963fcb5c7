#include "cli/commands/restore_keys.h"

#include <algorithm>
#include <array>
#include <functional>
#include <nlohmann/json.hpp>

#include "absl/strings/str_format.h"
#include "api/base/utf8.h"
#include "cli/commands/json_text.h"
#include "cli/commands/output.h"
#include "cli/commands/plan_report.h"
#include "cli/commands/restore_point_report.h"
#include "cli/undo/live/key_checks.h"
#include "cli/undo/plan/restore_plan.h"

namespace keelson::cli {

namespace {

using undo::KeyOutcome;

// Lists the keys that differ as they are handled, and then the totals.
class KeyReport {
 public:
  KeyReport(bool json, const undo::KeyOptions& options, size_t unchanged)
      : json_(json), dry_run_(options.dry_run), prune_(options.prune) {
    counts_[static_cast<size_t>(KeyOutcome::kUnchanged)] = unchanged;
  }

  void add(std::string_view key, KeyOutcome outcome) {
    const auto index = static_cast<size_t>(outcome);
    ++counts_[index];
    if (json_) keys_.push_back({{"key", base::printable(key)}, {"action", kActions[index]}});
    if (!json_) print_result(absl::StrFormat("%-9s %s\n", kActions[index], base::printable(key)));
  }

  absl::Status finish(const backup::RestoreReport& point) const {
    nlohmann::ordered_json result = point_json(point);
    result["dry_run"] = dry_run_;
    std::string totals;
    for (size_t i = 0; i < counts_.size(); ++i) {
      if (i == static_cast<size_t>(KeyOutcome::kDeleted) && !prune_) continue;
      result[kActions[i]] = counts_[i];
      totals += absl::StrFormat("%s%s %d", i == 0 ? "" : ", ", kActions[i], counts_[i]);
    }
    result["keys"] = keys_;
    print_result(json_ ? json_line(result)
                       : absl::StrFormat("From revision %d: %s.%s\n", point.revision, totals,
                                         dry_run_ ? " Dry run: nothing was written." : ""));
    if (counts_[static_cast<size_t>(KeyOutcome::kConflict)] == 0) return absl::OkStatus();
    return absl::AbortedError("clients changed some keys meanwhile; repeat to replace them");
  }

 private:
  static constexpr std::array<const char*, 6> kActions = {"create", "replace",  "unchanged",
                                                          "skip",   "conflict", "delete"};
  const bool json_, dry_run_, prune_;
  std::array<size_t, kActions.size()> counts_ = {};
  nlohmann::ordered_json keys_ = nlohmann::ordered_json::array();
};

bool changes_objects(const undo::States& states, const undo::Plan& plan) {
  return std::ranges::any_of(plan.steps, [&](const undo::Step& step) {
    const history::Entries& entries = step.writes_value() ? states.past : states.live;
    return step.action != undo::Action::kSkip && !entries.at(step.key).is_plain_data();
  });
}

// Does all that precedes the write of the first key.
absl::Status prepare_keys(undo::KeyRestore& restore, const migrate::State& state,
                          undo::Server& server, backup::RestoreReport& point) {
  std::vector<std::string> warnings;
  KEELSON_RETURN_IF_ERROR(restore.prepare(warnings));
  const undo::States states = restore.states();
  KEELSON_ASSIGN_OR_RETURN(
      const std::string lower,
      undo::revision_warning(point.revision, states.past.begin()->first, server));
  if (!lower.empty()) warnings.push_back(lower);
  KEELSON_RETURN_IF_ERROR(
      undo::check_store_takes(state, restore.plan(), undo::KeyRestore::kStyle, server, warnings));
  if (std::string unreserved = restore.reserve_ports(); !unreserved.empty())
    warnings.push_back(std::move(unreserved));
  if (changes_objects(states, restore.plan())) {
    warnings.emplace_back(
        "Kubernetes' controllers keep running, and may double or delete these objects; `keelson "
        "undo` pauses them");
  }
  for (const std::string& warning : warnings) print_message("warning: " + warning);
  print_findings(states, restore.plan().findings,
                 "to write such a key all the same, add it as --only-key");
  point.notes.insert(point.notes.end(), warnings.begin(), warnings.end());
  for (const undo::Finding& each : restore.plan().findings)
    point.notes.push_back(each.text(states));
  return absl::OkStatus();
}

}  // namespace

absl::Status restore_keys(const RestoreFlags& flags, PastAccess& access, bool json,
                          backup::RestoreReport& point) {
  const undo::KeyOptions& options = *flags.keys;
  const std::unique_ptr<migrate::State> state = access.make_state();
  const history::KeyFilter selects = [&](std::string_view key) { return options.selects(key); };
  KEELSON_RETURN_IF_ERROR(
      access.backups().finish(access.past().load(flags.source.target, selects, *state, point)));
  state->settle();
  print_message("Restoring from " + point_text(point) + ".");
  for (const std::string& note : point.notes) print_message("note: " + note);
  undo::KeyRestore restore(options, *state, access.values(), access.server());
  KEELSON_RETURN_IF_ERROR(prepare_keys(restore, *state, access.server(), point));
  KeyReport report(json, options, restore.plan().unchanged);
  KEELSON_RETURN_IF_ERROR(restore.run(std::bind_front(&KeyReport::add, &report)));
  KEELSON_RETURN_IF_ERROR(report.finish(point));
  const auto refused = std::ranges::count_if(restore.plan().findings, undo::fails_restore);
  if (refused == 0) return absl::OkStatus();
  flush_results();
  return absl::FailedPreconditionError(
      absl::StrFormat("%d of the keys were skipped as unsafe; see the warnings", refused));
}

}  // namespace keelson::cli
