#include "cli/commands/restore_point_report.h"

#include <nlohmann/json.hpp>

#include "absl/strings/str_format.h"
#include "api/base/utf8.h"
#include "cli/commands/backup_report.h"

namespace keelson::cli {

std::string point_text(const backup::RestoreReport& point) {
  if (point.timeline.empty())
    return absl::StrFormat("revision %d of the snapshot %s", point.revision,
                           base::printable(point.full_path));
  return absl::StrFormat("revision %d of timeline %s: cluster %s at %s", point.revision,
                         point.timeline, cluster_text(point.timeline),
                         backup::time_text(point.time));
}

nlohmann::ordered_json point_json(const backup::RestoreReport& point) {
  if (point.timeline.empty())
    return {{"snapshot", point.full_path}, {"revision", point.revision}, {"notes", point.notes}};
  return {{"cluster", cluster_text(point.timeline)},
          {"timeline", point.timeline},
          {"revision", point.revision},
          {"time", backup::time_text(point.time)},
          {"full", point.full_path},
          {"changes", point.segments},
          {"notes", point.notes}};
}

}  // namespace keelson::cli
