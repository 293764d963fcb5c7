// Parses the file of --fault-rules (docs/experiments.md). Pure.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "shim/lab/rule.h"

namespace keelson::lab {

// InvalidArgument names the line, and what was expected there. A rule that could never fire is an
// error too, because its experiment would pass without a fault.
absl::StatusOr<Rules> parse_rule_file(const std::string& text);

}  // namespace keelson::lab
