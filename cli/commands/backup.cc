#include "cli/commands/backup.h"

#include "api/proto/backup.grpc.pb.h"
#include "cli/commands/backup_access.h"
#include "cli/commands/backup_report.h"
#include "cli/commands/call_server.h"
#include "cli/commands/endpoint.h"
#include "cli/commands/output.h"

namespace keelson::cli {

absl::Status run_backup_now(const FlagValues& flags) {
  constexpr base::Duration kBackupTimeout = std::chrono::hours(24);
  KEELSON_ASSIGN_OR_RETURN(const client::Target target,
                           endpoint_target(flags, EndpointUse::kChange));
  KEELSON_ASSIGN_OR_RETURN(const BackupNowResponse response,
                           call_server(target, kBackupTimeout, &Backup::Stub::Now));
  const model::FullBackup backup{response.path(), response.revision(), response.time_ms(),
                                 response.size()};
  print_result(format_backup(backup, response.url(), wants_json(flags)));
  return absl::OkStatus();
}

absl::Status run_backup_list(const FlagValues& flags) {
  BackupAccess access;
  KEELSON_RETURN_IF_ERROR(access.open(flags, false));
  objects::ObjectStore& objects = access.reader().objects();
  const auto timelines = backup::load_timelines(objects, flags.text("timeline"));
  if (!timelines.ok()) return access.finish(timelines.status());
  std::vector<ListedTimeline> listed;
  for (const backup::Timeline& timeline : *timelines) {
    absl::StatusOr<backup::Inventory> inventory = backup::take_inventory(objects, timeline);
    if (!inventory.ok()) return access.finish(inventory.status());
    for (const std::string& problem : inventory->problems) print_message("warning: " + problem);
    listed.push_back({timeline, *std::move(inventory)});
  }
  print_result(wants_json(flags) ? backup_list_json(listed) : backup_list_table(listed));
  return absl::OkStatus();
}

absl::Status run_backup_verify(const FlagValues& flags) {
  BackupAccess access;
  KEELSON_RETURN_IF_ERROR(access.open(flags, true));
  const auto timelines = backup::load_timelines(access.reader().objects(), flags.text("timeline"));
  if (!timelines.ok()) return access.finish(timelines.status());
  auto verified = backup::verify_timelines(access.reader(), *timelines);
  KEELSON_RETURN_IF_ERROR(access.finish(verified.status()));
  backup::Verification& result = *verified;
  if (result.fulls == 0 && result.problems.empty())
    result.problems.emplace_back("there is no verified full backup");
  print_result(format_verification(result, wants_json(flags)));
  // No message: the report already lists the problems.
  return result.problems.empty() ? absl::OkStatus() : absl::DataLossError("");
}

}  // namespace keelson::cli
