// The plan of `keelson undo`. docs/operating/undo.md has its rules. Pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/undo/plan/plan.h"

namespace keelson::undo {

enum class Mistake : uint8_t {
  kDeletion,  // brings back what is gone, and changes nothing else
  kChange,    // also sets back and removes the named objects, and those of a named namespace
};

struct UndoRequest {
  NamedKeys named;  // below States::root
  Mistake mistake = Mistake::kDeletion;
  // For a plan that is made again: the create revisions of the live keys whose replacement or
  // removal the operator has seen. No others are replaced or removed.
  std::optional<std::map<std::string, Revision>> confirmed = std::nullopt;
};

// Both states must have the keys of undo_reads() in undo_scope.h.
Plan plan_undo(const States& states, const UndoRequest& request);

// Whether the finding means that the undo does not do what was asked.
bool defeats_request(const Finding& finding, const UndoRequest& request);

// The value of UndoRequest::confirmed.
std::map<std::string, Revision> overwritten_by(const Plan& plan, const Entries& live);

// The keys that the plan has written and whose objects are gone again in States::live, but for
// those that controllers delete in their normal work.
std::vector<std::string> find_losses(const States& states, const Plan& plan);

// The keys that the plan has removed or set back, and that a client has since given the state that
// they had `before` it. Other changes do not count: controllers make them in their normal work.
std::vector<std::string> find_relapses(const States& states, const Plan& plan,
                                       const Entries& before);

}  // namespace keelson::undo
