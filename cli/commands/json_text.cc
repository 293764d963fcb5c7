#include "cli/commands/json_text.h"

#include <nlohmann/json.hpp>

namespace keelson::cli {

std::string json_line(const nlohmann::ordered_json& json) {
  return json.dump(-1, ' ', true, nlohmann::ordered_json::error_handler_t::replace) + "\n";
}

}  // namespace keelson::cli
