// The order of a plan's writes. It is meant to leave a state that controllers do not damage after
// every single write, because the command may die, and `restore` does not pause them:
//
//   - An object follows its owners, its namespace and its definition, or it would be deleted.
//   - A volume follows its claim, or it would be released.
//   - Among the rest, claims and configuration precede workloads, which would make them anew.
//   - An opaque object may have any owner, so it follows all others that it can.
//   - Removals come last, so that a plan that stops halfway has removed nothing.
//
// Pure.
#pragma once

#include <vector>

#include "cli/undo/plan/ownership.h"
#include "cli/undo/plan/plan.h"

namespace keelson::undo {

// Sorts the steps and sets their stages. Those of one stage keep their order, and keys that are
// not Kubernetes' are all in the first. `past` is that of `states`.
void order_steps(const States& states, const Ownership& past, std::vector<Step>& steps);

}  // namespace keelson::undo
