// Values that must not be stored just now.
#pragma once

#include <functional>
#include <string_view>

#include "absl/status/status.h"
#include "api/model/requests.h"

namespace keelson::store {

// OK if `key` may be written now; otherwise the message goes to the client. Thread-safe.
using WriteGate = std::function<absl::Status(std::string_view key)>;

// The gate's first error for any key that the command may put, in either branch of a transaction.
// Deletes always pass.
absl::Status refusal_of(const model::Command& command, const WriteGate& gate);

}  // namespace keelson::store
