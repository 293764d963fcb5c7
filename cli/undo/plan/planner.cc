#include "cli/undo/plan/planner.h"

#include <algorithm>
#include <set>
#include <utility>

#include "api/base/check.h"
#include "cli/undo/plan/order.h"

namespace keelson::undo {

Plan Planner::make_plan() {
  plan_once();
  while (checks_.protect_unwritten_dependents(plan_)) plan_once();
  check_invariants();
  return std::move(plan_);
}

void Planner::plan_once() {
  plan_ = {};
  propose_steps();
  order_steps(states_, checks_.past_ownership(), plan_.steps);
  for (Step& step : plan_.steps) {
    if (!step.writes_value()) continue;
    if (fits_surroundings(step)) {
      checks_.will_write(step.key);
    } else {
      step.action = Action::kSkip;
    }
  }
  if (misfits_ == Misfits::kDropped)
    std::erase_if(plan_.steps, [](const Step& step) { return step.action == Action::kSkip; });
  for (const Step& step : plan_.steps) {
    if (!step.writes_value()) continue;
    plan_.warn(checks_.check_claim(step.key));
    warn_about(step);
  }
  warn_about_others();
}

void Planner::check_invariants() const {
  std::set<std::string_view> planned, left_out;
  for (const Finding& finding : plan_.findings) {
    if (finding.left_out) left_out.insert(finding.key);
  }
  for (const Step& step : plan_.steps) {
    const bool is_first = planned.insert(step.key).second;
    KEELSON_CHECK(is_first, "a key has one step");
    if (step.action == Action::kSkip) continue;
    KEELSON_CHECK(!left_out.contains(step.key), "a key that is left out is not changed");
    KEELSON_CHECK(states_.past.contains(step.key) == step.writes_value(),
                  "past keys are written, and only others are removed");
    KEELSON_CHECK(states_.live.contains(step.key) != (step.action == Action::kCreate),
                  "missing keys are created, and no others");
  }
  KEELSON_CHECK(std::ranges::is_sorted(plan_.steps, {}, &Step::stage), "stages ascend");
  const auto is_no_removal = [](const Step& step) { return step.action != Action::kRemove; };
  KEELSON_CHECK(std::ranges::is_partitioned(plan_.steps, is_no_removal), "removals come last");
}

Derivation Planner::derivation(std::string_view key) const {
  return derivation_of(states_.past, states_.root, key);
}

void Planner::propose(const std::string& key, Action action) {
  if (action == Action::kRemove) checks_.will_remove(key);
  plan_.steps.push_back({key, action});
}

bool Planner::refuses(std::optional<Finding> finding) {
  if (!finding) return false;
  const bool is_overridden = naming_overrides(finding->hazard) && is_named(finding->key);
  is_overridden ? plan_.warn(std::move(finding)) : plan_.leave_out(*std::move(finding));
  return !is_overridden;
}

}  // namespace keelson::undo
