#include "cli/undo/plan/plan.h"

#include <utility>

#include "api/base/utf8.h"

namespace keelson::undo {

std::string_view name_of(Action action) {
  constexpr std::string_view kNames[] = {"create", "revive", "replace", "delete", "skip"};
  static_assert(std::size(kNames) == static_cast<size_t>(Action::kSkip) + 1);
  return kNames[static_cast<size_t>(action)];
}

std::string_view name_of(Hazard hazard) {
  constexpr std::string_view kNames[] = {
      "another_object",   "made_anew",     "finalizer",      "volume_in_use",
      "has_run",          "held",          "unreadable",     "dependent_in_use",
      "unknown_version",  "owner_gone",    "container_gone", "volume_gone",
      "volume_taken",     "volume_erased", "address_taken",  "retired_key",
      "unchecked_key",    "leader_lease",  "terminating",    "other_cluster",
      "container_is_new", "not_confirmed", "operator_runs"};
  static_assert(std::size(kNames) == static_cast<size_t>(Hazard::kOperatorRuns) + 1);
  return kNames[static_cast<size_t>(hazard)];
}

void Plan::warn(std::optional<Finding> finding) {
  if (finding) findings.push_back(*std::move(finding));
}

void Plan::leave_out(Finding finding) {
  finding.left_out = true;
  findings.push_back(std::move(finding));
}

std::string Finding::text(const States& states) const {
  return states.describe(key) + (left_out ? " is left out: " : ": ") + base::printable(reason);
}

}  // namespace keelson::undo
