// Finds the keys that a log command refers to.
#pragma once

#include <string_view>

#include "absl/functional/function_ref.h"

namespace keelson::crypt {

// Calls `visit`, until it returns false, with the key of every put, delete, range and comparison in
// `command`, a serialised InternalRaftRequest. Transactions may be nested to any depth. The rest of
// a malformed message is skipped. Pure.
void each_key(std::string_view command, absl::FunctionRef<bool(std::string_view key)> visit);

}  // namespace keelson::crypt
