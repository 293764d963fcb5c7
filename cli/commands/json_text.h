// JSON output of commands. Pure.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

namespace keelson::cli {

// One line of ASCII, so that it is safe on a terminal. Invalid UTF-8 is replaced.
inline std::string json_line(const nlohmann::ordered_json& json) {
  return json.dump(-1, ' ', true, nlohmann::ordered_json::error_handler_t::replace) + "\n";
}

}  // namespace keelson::cli
