#include "cli/commands/plan_report.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/base/utf8.h"
#include "cli/commands/columns.h"
#include "cli/commands/output.h"

namespace keelson::cli {

std::string steps_text(const undo::States& states, std::span<const undo::Step> steps) {
  std::vector<std::vector<std::string>> rows = {{"ACTION", "NAMESPACE", "OBJECT"}};
  for (const undo::Step& step : steps) {
    const kubernetes::ObjectKey object = *states.parse(step.key);
    rows.push_back({std::string(name_of(step.action)), base::printable(object.name_space),
                    base::printable(object.type_and_name())});
  }
  return format_columns(rows, SIZE_MAX);
}

std::string totals_text(const undo::Plan& plan) {
  std::map<undo::Action, size_t> counts;
  for (const undo::Step& step : plan.steps) ++counts[step.action];
  std::vector<std::string> actions;
  for (const auto& [action, count] : counts)
    actions.push_back(absl::StrCat(std::string(name_of(action)), " ", count));
  std::string out = actions.empty() ? "nothing to write" : absl::StrJoin(actions, ", ");
  if (plan.unchanged > 0) absl::StrAppend(&out, "; ", plan.unchanged, " unchanged");
  if (plan.left_to_controllers > 0)
    absl::StrAppend(&out, "; ", plan.left_to_controllers, " left to their controllers");
  return out;
}

nlohmann::ordered_json plan_json(const undo::States& states, const undo::Plan& plan) {
  nlohmann::ordered_json steps = nlohmann::ordered_json::array(), findings = steps;
  for (const undo::Step& step : plan.steps) {
    const kubernetes::ObjectKey object = *states.parse(step.key);
    steps.push_back({{"action", name_of(step.action)},
                     {"key", base::printable(step.key)},
                     {"resource", object.resource()},
                     {"namespace", object.name_space},
                     {"name", object.name}});
  }
  for (const undo::Finding& finding : plan.findings) {
    findings.push_back({{"hazard", name_of(finding.hazard)},
                        {"key", base::printable(finding.key)},
                        {"left_out", finding.left_out},
                        {"text", finding.text(states)}});
  }
  return {{"steps", std::move(steps)},
          {"findings", std::move(findings)},
          {"unchanged", plan.unchanged},
          {"left_to_controllers", plan.left_to_controllers}};
}

void print_findings(const undo::States& states, std::span<const undo::Finding> findings,
                    const std::string& how_to_name) {
  constexpr size_t kMaxOfAHazard = 20;
  std::map<undo::Hazard, size_t> counts;
  for (const undo::Finding& finding : findings) {
    if (++counts[finding.hazard] <= kMaxOfAHazard)
      print_message("warning: " + finding.text(states));
  }
  for (const auto& [hazard, count] : counts) {
    if (count <= kMaxOfAHazard) continue;
    print_message(absl::StrCat("warning: ", count - kMaxOfAHazard, " more of the kind ",
                               std::string(name_of(hazard)), "; --output=json lists all"));
  }
  const auto can_be_named = [](const undo::Finding& finding) {
    return finding.left_out && naming_overrides(finding.hazard);
  };
  if (std::ranges::any_of(findings, can_be_named)) print_message("note: " + how_to_name);
}

}  // namespace keelson::cli
