// What the key browser sends of values that value_policy.h permits. Pure.
#pragma once

#include <string_view>

#include "shim/console/messages.h"

namespace keelson::console {

// The text, and which of its lines are managedFields.
Json value_json(std::string_view value);

// The changed lines and those around them. The page folds managedFields, so those have a diff of
// their own, and one line of the kind "fold" marks their place.
Json changes_json(std::string_view old_value, std::string_view new_value);

}  // namespace keelson::console
