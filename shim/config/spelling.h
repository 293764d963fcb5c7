// Suggestions for misspelled names of flags, variables and keys. Pure.
#pragma once

#include <string_view>

#include "shim/config/flag_table.h"

namespace keelson::config {

// The flag whose name, or whose key in the configuration file, is closest to `name`. Case does not
// count, and an underscore equals a dash. Null if none is close enough to have been meant.
const FlagSpec* similar_flag(std::string_view name);

}  // namespace keelson::config
