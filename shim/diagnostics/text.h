// Formats the figures in reports. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "api/base/clock.h"

namespace keelson::diagnostics {

std::string counted(int64_t count, const std::string& noun);  // "1 key", "2 keys"

std::string format_duration(base::Duration duration);  // "0.25 ms", "12 s", "5 min", "30 days"
std::string format_time(int64_t unix_seconds);         // "2026-01-31T12:00:00Z"

}  // namespace keelson::diagnostics
