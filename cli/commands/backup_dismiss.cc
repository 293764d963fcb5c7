#include "cli/commands/backup_dismiss.h"

#include <algorithm>

#include "backends/transfer/backup/format/catalog.h"
#include "backends/transfer/backup/server/missing_writes.h"
#include "cli/commands/backup_access.h"
#include "cli/commands/output.h"

namespace keelson::cli {

namespace {

absl::Status dismiss_missing_writes(objects::ObjectStore& objects, const std::string& timeline) {
  KEELSON_ASSIGN_OR_RETURN(const auto lacking, timelines_that_lack(objects, timeline));
  if (lacking.empty()) {
    return absl::NotFoundError("no store warns that it lacks the writes of timeline " + timeline +
                               "; `keelson doctor` names the timeline, if there is one");
  }
  for (const std::string& name : lacking) {
    KEELSON_ASSIGN_OR_RETURN(auto missing, backup::read_missing_writes(objects, name));
    std::erase_if(missing,
                  [&](const backup::MissingWrites& each) { return each.timeline == timeline; });
    KEELSON_RETURN_IF_ERROR(backup::write_missing_writes(objects, name, missing));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::vector<std::string>> timelines_that_lack(objects::ObjectStore& objects,
                                                             const std::string& timeline) {
  KEELSON_ASSIGN_OR_RETURN(const auto names, backup::list_timelines(objects));
  std::vector<std::string> out;
  for (const std::string& name : names) {
    const auto all = backup::read_missing_writes(objects, name);
    if (backup::is_unusable(all.status())) continue;  // it may be another user's
    KEELSON_RETURN_IF_ERROR(all.status());
    const auto missing = std::ranges::find(*all, timeline, &backup::MissingWrites::timeline);
    if (missing == all->end()) continue;
    const absl::StatusOr<backup::Head> head = backup::read_head(objects, timeline);
    if (!head.ok() || !backup::is_served_elsewhere(*missing, *head)) out.push_back(name);
  }
  return out;
}

absl::Status run_backup_dismiss(const FlagValues& flags) {
  const std::string& timeline = flags.text("timeline");
  if (!backup::cluster_of_timeline(timeline))
    return usage_error("--timeline must be the name of the timeline that the warning gives");
  BackupAccess access;
  KEELSON_RETURN_IF_ERROR(access.open(flags, false));
  KEELSON_RETURN_IF_ERROR(
      access.finish(dismiss_missing_writes(access.reader().objects(), timeline)));
  print_result("The warning about timeline " + timeline +
               " ends within an archive interval. No backup was deleted.\n");
  return absl::OkStatus();
}

}  // namespace keelson::cli
