#include "backends/transfer/history/row_json.h"

#include <nlohmann/json.hpp>

#include "api/base/utf8.h"
#include "backends/transfer/history/object_names.h"

namespace keelson::history {
namespace {

nlohmann::ordered_json time_json(const std::optional<absl::Time>& time) {
  return time ? nlohmann::ordered_json(backup::time_text(*time)) : nlohmann::ordered_json();
}

}  // namespace

nlohmann::ordered_json row_json(const Row& row, const CommandContext& context) {
  const std::string& root = context.root;
  nlohmann::ordered_json out = {{"time", time_json(row.time)},
                                {"revision", row.revision},
                                {"change", name_of(row.kind)},
                                {"key", base::printable(row.key)},
                                {"object", describe_key(row.key, root)}};
  if (const auto object = kubernetes::parse_object_key(row.key, root)) {
    out["resource"] = base::printable(object->resource());
    out["namespace"] = base::printable(object->name_space);
    out["name"] = base::printable(object->name);
  }
  if (!row.manager.empty()) out["manager"] = base::printable(row.manager);
  if (row.is_back) out["brought_back"] = true;
  if (row.continued) out["continued"] = true;
  if (row.cascade_size > 0) out["cascade_size"] = row.cascade_size;
  for (const std::string& key : row.cascade) out["cascade"].push_back(describe_key(key, root));
  if (std::string command = undo_command(row, context); !command.empty())
    out["undo"] = std::move(command);
  return out;
}

nlohmann::ordered_json report_json(const HistoryReport& report) {
  return {{"first_revision", report.reach.first},
          {"last_revision", report.reach.last},
          {"first_time", time_json(report.reach.first_time)},
          {"last_time", time_json(report.reach.last_time)},
          {"notes", report.notes}};
}

}  // namespace keelson::history
