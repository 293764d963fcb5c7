// KV requests as text for the log, with sizes in place of values. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace keelson::tracing {

// For example `key:"a" value_size:3`. `prefix` is the start of the encoded request and may end
// anywhere. Nothing unless `path` is a method of the KV service: others may carry passwords.
// REQUIRES: `prefix` is short, as its length bounds the recursion.
std::optional<std::string> request_text(std::string_view path, std::string_view prefix);

}  // namespace keelson::tracing
