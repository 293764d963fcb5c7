// Small text helpers of this module. Pure.
#pragma once

#include "api/base/text.h"
#include "api/base/utf8.h"

namespace keelson::config {

// Not a function: for a std::string, argument-dependent lookup would prefer std::quoted, which
// <chrono> declares since GCC 13.
inline constexpr auto quoted = &base::go_quote;

using base::split, base::trim;

}  // namespace keelson::config
