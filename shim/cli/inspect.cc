#include "shim/cli/inspect.h"

#include <cstdio>
#include <optional>

#include "shim/cli/inspect_flags.h"
#include "shim/cli/inspect_report.h"
#include "shim/cli/progress_line.h"
#include "shim/cli/store_access.h"
#include "shim/cli/tool_parts.h"

namespace keelson::main {

namespace {

std::string read_keys(const InspectFlags& flags, base::FileSystem& files,
                      std::optional<crypt::Configuration>& out) {
  if (flags.keys_file.empty()) return "";
  crypt::Wiped text;
  std::string wrong = crypt::read_text(files, flags.keys_file, text);
  if (wrong.empty())
    wrong = crypt::read_configuration(text.text, flags.storage_prefix, out.emplace());
  return wrong.empty() ? "" : "--keys " + flags.keys_file + ": " + wrong;
}

int run(InspectFlags flags) {
  ToolParts tool;
  std::string wrong = tool.start();
  std::optional<crypt::Configuration> keys;
  if (wrong.empty()) wrong = read_keys(flags, tool.parts().files, keys);
  std::unique_ptr<migrate::State> state;
  if (wrong.empty()) {
    give_access(flags.source, flags.client);
    ProgressLine line(tool.parts().clock);
    wrong = migrate::read_store(flags.source, tool.parts(), progress_on(line), state);
    line.end();
  }
  if (!wrong.empty()) {
    say("error: " + wrong);
    return 1;
  }
  crypt::KubeSurvey survey(flags.storage_prefix, keys ? &*keys : nullptr);
  state->each_value([&](std::string_view key, std::string_view value) { survey.add(key, value); });
  const std::string report = flags.json ? inspect_json(survey, state->engine().revision())
                                        : inspect_table(survey, keys.has_value());
  std::fputs(report.c_str(), stdout);
  return survey.closed() == 0 ? 0 : 1;
}

}  // namespace

int inspect_command(const std::vector<std::string>& arguments) {
  InspectFlags flags;
  const std::string wrong = parse_inspect_flags(arguments, environment, flags);
  if (!wrong.empty()) {
    say("error: " + wrong + "\n`keelson encryption inspect --help` lists the flags");
    return 2;
  }
  if (flags.help) {
    std::fputs(inspect_help().c_str(), stdout);
    return 0;
  }
  return run(std::move(flags));
}

}  // namespace keelson::main
