// Which keys a command of the log is about.
#pragma once

#include <string_view>

#include "absl/functional/function_ref.h"

namespace keelson::crypt {

// Calls `visit` with every key that `command`, an InternalRaftRequest as the log has it, names: of
// puts, deletions, reads and comparisons, in transactions of any depth. Until it says false. What
// does not parse names none from there on. Pure.
void each_key(std::string_view command, absl::FunctionRef<bool(std::string_view key)> visit);

}  // namespace keelson::crypt
