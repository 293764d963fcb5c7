#include "cli/commands/restore.h"

#include <memory>
#include <nlohmann/json.hpp>

#include "absl/strings/str_format.h"
#include "cli/commands/json_text.h"
#include "cli/commands/output.h"
#include "cli/commands/restore_keys.h"
#include "cli/commands/restore_point_report.h"
#include "cli/commands/store_access.h"

namespace keelson::cli {

namespace {

std::string restored_text(const RestoreFlags& flags, const backup::RestoreReport& point,
                          const migrate::Report& report) {
  std::string out = absl::StrFormat("Restored %s.\nWrote and verified %s: %s.\n", point_text(point),
                                    shown(flags.destination.to), describe(report.destination));
  if (report.encrypted)
    out += "The data is encrypted: start the server with --encryption-config.\n";
  if (!flags.source.several_members) return out;
  const std::optional<absl::Time>& time = flags.source.target.time;
  return out +
         absl::StrFormat("Restore the other members with --timeline=%s %s --bump-revision=%d\n",
                         point.timeline,
                         time ? "--to-time=" + backup::time_text(*time)
                              : "--to-revision=" + std::to_string(point.revision),
                         point.bump);
}

absl::Status restore_store(const RestoreFlags& flags, BackupAccess& access, bool json,
                           backup::RestoreReport& point) {
  migrate::Report report;
  const absl::Status status = migrate::migrate(
      std::make_unique<backup::BackupSource>(access.reader(), flags.source, point),
      flags.destination, access.runtime().parts(), report_progress(access.progress()), report);
  access.progress().end();
  KEELSON_RETURN_IF_ERROR(status);
  point.notes.insert(point.notes.end(), report.notes.begin(), report.notes.end());
  for (const std::string& note : point.notes) print_message("note: " + note);
  nlohmann::ordered_json result = point_json(point);
  result["store_revision"] = report.destination.revision;
  result["keys"] = report.destination.keys;
  result["encrypted"] = report.encrypted;
  print_result(json ? json_line(result) : restored_text(flags, point, report));
  return absl::OkStatus();
}

}  // namespace

absl::Status run_restore(const FlagValues& values) {
  KEELSON_ASSIGN_OR_RETURN(RestoreFlags flags, parse_restore_flags(values, process_environment));
  KEELSON_ASSIGN_OR_RETURN(const PastSource source, choose_past_source(values));
  if (source == PastSource::kServer)
    return usage_error(flags.keys ? "--backup-url is required, or --snapshot"
                                  : "--backup-url is required");
  PastAccess access;
  PastAccess::Options wanted{.source = source};
  if (flags.keys) wanted.server = EndpointUse::kChange;
  KEELSON_RETURN_IF_ERROR(access.open(values, wanted));
  KEELSON_RETURN_IF_ERROR(configure_access(flags.destination, {}));
  flags.destination.encryption = encryption_options(values);
  constexpr int kAttempts = 3;
  for (int attempt = 1;; ++attempt) {
    backup::RestoreReport point;
    absl::Status status = flags.keys
                              ? restore_keys(flags, access, wants_json(values), point)
                              : restore_store(flags, access.backups(), wants_json(values), point);
    if (!point.expired || attempt == kAttempts) return status;
    print_message("note: " + base::error_text(status) + "; starting again");
  }
}

}  // namespace keelson::cli
