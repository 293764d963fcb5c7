// The commands that take an undo back. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/undo/plan/undo_plan.h"

namespace keelson::undo {

// For a shell, in order. What the plan creates is deleted by kubectl, which honours finalizers and
// lets kubelets stop their pods. The rest is set back to `revision` by `keelson undo` with `flags`,
// each of which begins with a space. Volumes are left alone. The states are those before the plan.
std::vector<std::string> take_back_commands(const States& states, const UndoRequest& request,
                                            const Plan& plan, Revision revision,
                                            const std::string& flags);

}  // namespace keelson::undo
