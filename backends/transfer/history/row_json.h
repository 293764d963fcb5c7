// The JSON of `keelson history`, which the console shares. Pure.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "backends/transfer/history/history.h"

namespace keelson::history {

// Without values. Keys are written as base::printable() writes them.
nlohmann::ordered_json row_json(const Row& row, const CommandContext& context);
nlohmann::ordered_json report_json(const HistoryReport& report);

}  // namespace keelson::history
