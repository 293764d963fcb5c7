// JSON output of commands. Pure.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

namespace keelson::cli {

// One line of ASCII, so that it is safe on a terminal. Invalid UTF-8 is replaced.
std::string json_line(const nlohmann::ordered_json& json);

}  // namespace keelson::cli
