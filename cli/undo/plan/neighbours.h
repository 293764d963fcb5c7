// Finds the keys that a prefix selects by accident, as .../shop does those of .../shop-eu/. Pure.
#pragma once

#include <string>
#include <string_view>

#include "cli/undo/plan/entries.h"

namespace keelson::undo {

// A key in which the last name of `prefix` goes on: in the name of a directory, or in any name if
// the prefix is a key or a directory itself. "" if there is none. A prefix that ends with a
// separator, such as "tenant-" or "user:", is meant to have longer names.
std::string_view find_neighbour(const Entries& entries, const std::string& prefix);

}  // namespace keelson::undo
