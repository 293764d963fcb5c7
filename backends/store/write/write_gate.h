// Values that must not be stored just now.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "api/model/requests.h"

namespace keelson::store {

// Why a new value of `key` is not taken, as its writer is told; "" if it is. Thread-safe.
using WriteGate = std::function<std::string(std::string_view key)>;

// The same of a command: of the first key that is refused among those that it may put, in either
// branch of a transaction. What only deletes is always taken.
std::string refusal_of(const model::Command& command, const WriteGate& gate);

}  // namespace keelson::store
