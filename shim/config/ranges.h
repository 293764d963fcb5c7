// Flags whose out-of-range values are replaced instead of refused, either because etcd does so or
// because earlier releases started with any value. Pure.
#pragma once

#include <vector>

#include "shim/config/config.h"

namespace keelson::config {

// Replaces each such value, and adds a warning to `notes` unless it is a 0 that means the default.
void adjust_to_ranges(Values& values, std::vector<Note>& notes);

}  // namespace keelson::config
