// Which objects an undo is about: the named ones, what was deleted with them, and what they cannot
// exist without. Pure.
#pragma once

#include <set>
#include <string_view>

#include "cli/undo/plan/ownership.h"
#include "cli/undo/plan/undo_plan.h"

namespace keelson::undo {

// Whether the plan may read this key.
bool undo_reads(const UndoRequest& request, std::string_view root, std::string_view key);
// Whether it names a cluster-scoped object, whose dependents may be anywhere. A Namespace is none.
bool reads_all_namespaces(const UndoRequest& request, std::string_view root);

// Whether the key is a named object, or is in a named namespace.
bool is_named_or_inside(const UndoRequest& request, const kubernetes::ObjectKey& object);

// Keys of States::past, into which they point. `past` is the ownership in that state.
std::set<std::string_view> find_scope(const States& states, const Ownership& past,
                                      const UndoRequest& request);

}  // namespace keelson::undo
