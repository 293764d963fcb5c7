#include "cli/commands/migrate.h"

#include "cli/commands/migrate_flags.h"
#include "cli/commands/migrate_live.h"
#include "cli/commands/output.h"
#include "cli/commands/password_prompt.h"
#include "cli/commands/progress_line.h"
#include "cli/commands/runtime.h"
#include "cli/commands/store_access.h"
#include "shim/os/openers.h"

namespace keelson::cli {

absl::Status run_migrate(const FlagValues& values) {
  KEELSON_ASSIGN_OR_RETURN(MigrateFlags flags, parse_migrate_flags(values, process_environment));
  KEELSON_RETURN_IF_ERROR(prompt_for_password(flags.source_client));
  if (flags.live) return migrate_live(flags);
  Runtime runtime;
  KEELSON_RETURN_IF_ERROR(runtime.start());
  migrate::Parts parts = runtime.parts();
  parts.find_opener = os::find_opener;
  KEELSON_RETURN_IF_ERROR(configure_access(flags.options, flags.source_client));
  ProgressLine line(parts.clock);
  migrate::Report report;
  absl::Status status = migrate::migrate(flags.options, parts, report_progress(line), report);
  line.end();
  if (!status.ok()) return status;
  for (const std::string& note : report.notes) print_message("note: " + note);
  if (report.encrypted) {
    print_message(
        "note: the copy is encrypted, so its server needs --encryption-config; for etcd, pass "
        "--decrypt");
  }
  print_message("from " + shown(flags.options.from) + ": " + describe(report.source));
  print_message("to " + shown(flags.options.to) + ": " + describe(report.destination) +
                ", verified against the source");
  return absl::OkStatus();
}

}  // namespace keelson::cli
