// Parses the file of --quota-config (docs/operating/quotas.md). Pure.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "shim/quota/rules.h"

namespace keelson::quota {

// InvalidArgument names the line and what is expected there. Nothing is ignored, because a misspelt
// limit would not protect anything.
absl::StatusOr<Rules> parse_quota_file(const std::string& text);

}  // namespace keelson::quota
