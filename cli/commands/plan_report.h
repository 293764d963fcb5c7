// Prints the plan of an undo, and the findings of any plan. Main thread only.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <span>
#include <string>

#include "cli/undo/plan/plan.h"

namespace keelson::cli {

// A table.
std::string steps_text(const undo::States& states, std::span<const undo::Step> steps);
// "create 3, replace 1; 2 unchanged".
std::string totals_text(const undo::Plan& plan);
// The members "steps", "findings" and the totals.
nlohmann::ordered_json plan_json(const undo::States& states, const undo::Plan& plan);

// Writes warnings to stderr, a limited number for each hazard. `how_to_name` is a sentence that
// follows if naming an object would override one.
void print_findings(const undo::States& states, std::span<const undo::Finding> findings,
                    const std::string& how_to_name);

}  // namespace keelson::cli
