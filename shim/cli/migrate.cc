#include "shim/cli/migrate.h"

#include <cstdio>

#include "shim/cli/migrate_flags.h"
#include "shim/cli/migrate_live.h"
#include "shim/cli/progress_line.h"
#include "shim/cli/store_access.h"
#include "shim/cli/tool_parts.h"
#include "shim/os/signals.h"

namespace keelson::main {

namespace {

int run(migrate::Options options, const ClientFiles& client) {
  ToolParts tool;
  if (std::string wrong = tool.start(); !wrong.empty()) {
    say("error: " + wrong);
    return 1;
  }
  const migrate::Parts parts = tool.parts();
  give_access(options, client);
  ProgressLine line(parts.clock);
  migrate::Report report;
  const std::string wrong = migrate::migrate(options, parts, progress_on(line), report);
  line.end();
  if (!wrong.empty()) {
    say("error: " + wrong);
    return 1;
  }
  for (const std::string& note : report.notes) say("note: " + note);
  say("from " + shown(options.from) + ": " + describe(report.source));
  say("to " + shown(options.to) + ": " + describe(report.destination) + ", read back and equal");
  return 0;
}

}  // namespace

int migrate_command(const std::vector<std::string>& arguments) {
  os::Signals::ignore_pipe();
  MigrateFlags flags;
  const std::string wrong = parse_migrate_flags(arguments, environment, flags);
  if (!wrong.empty()) {
    say("error: " + wrong + "\n`keelson migrate --help` lists the flags");
    return 2;
  }
  if (flags.help) {
    std::fputs(migrate_help().c_str(), stdout);
    return 0;
  }
  return flags.live ? migrate_live(flags) : run(std::move(flags.options), flags.client);
}

}  // namespace keelson::main
