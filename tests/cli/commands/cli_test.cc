// Dispatch, exit codes and help.
#include "cli/commands/cli.h"

#include <gmock/gmock.h>

#include "absl/strings/str_split.h"
#include "cli/commands/manual.h"
#include "cli/commands/output.h"
#include "cli/commands/server_flags.h"

namespace keelson::cli {
namespace {

using testing::FieldsAre;
using testing::HasSubstr;
using testing::StartsWith;

struct Execution {
  int exit_code;  // -1 if the server would start
  std::string out, err;
};

// Does what main() does.
Execution execute(const std::vector<std::string>& arguments, CommandTable table = command_table()) {
  testing::internal::CaptureStdout();
  testing::internal::CaptureStderr();
  std::optional<int> code = run_subcommand(arguments, table);
  if (!code) {
    const config::Outcome outcome = config::load({"keelson", arguments, {}, nullptr});
    print_outcome(outcome);
    code = outcome.exit_code;
  }
  return {*code, testing::internal::GetCapturedStdout(), testing::internal::GetCapturedStderr()};
}

absl::Status run_example(const FlagValues& flags) {
  if (flags.is_set("fail")) return absl::InvalidArgumentError(flags.text("fail"));
  print_result(flags.text("target"));
  return absl::OkStatus();
}

constexpr Flag kExampleFlags[] = {{"target", "DIR", "Where.", "/here"}, {"fail", "TEXT", "Fail."}};
constexpr Command kExampleTable[] = {
    {.path = "example", .summary = "A group"},
    {.path = "example now", .summary = "A command", .flags = kExampleFlags, .handler = run_example},
};

TEST(Cli, ARowIsEnoughToAddACommand) {
  EXPECT_THAT(execute({"example", "now"}, kExampleTable), FieldsAre(0, "/here", ""));
  EXPECT_THAT(execute({"example", "now", "--target", "/x"}, kExampleTable), FieldsAre(0, "/x", ""));
  EXPECT_THAT(execute({"example", "-h"}, kExampleTable).out, HasSubstr("\n  now\n"));
  EXPECT_THAT(server_help(kExampleTable), HasSubstr("keelson example now"));
  for (const std::string& text : {execute({"example", "now", "-h"}, kExampleTable).out,
                                  man_page(kExampleTable, "1", "2026-01-31"),
                                  flag_reference(kExampleTable), bash_completion(kExampleTable),
                                  zsh_completion(kExampleTable), fish_completion(kExampleTable)}) {
    EXPECT_THAT(text, testing::AllOf(HasSubstr("keelson example now"), HasSubstr("target")));
  }
}

TEST(Cli, FailureExitsWithOneAndMasksPasswords) {
  EXPECT_THAT(execute({"example", "now", "--fail=postgres://u:secret@h/d"}, kExampleTable),
              FieldsAre(1, "", "error: postgres://u:***@h/d\n"));
  EXPECT_THAT(execute({"example", "now", "--fail="}, kExampleTable), FieldsAre(1, "", ""));
}

TEST(Cli, UsageErrorExitsWithTwo) {
  const std::string hint = "\nRun 'keelson encryption --help' for usage.\n";
  EXPECT_THAT(execute({"encryption"}), FieldsAre(2, "", "error: a command is required" + hint));
  EXPECT_THAT(execute({"encryption", "x"}), FieldsAre(2, "", "error: unknown command x" + hint));
  EXPECT_THAT(execute({"encryption", "status", "--x"}),
              FieldsAre(2, "", StartsWith("error: unknown flag --x\n")));
  EXPECT_THAT(execute({"migrate", "--from="}),
              FieldsAre(2, "", StartsWith("error: --from is required\n")));
  EXPECT_THAT(execute({"--x"}),
              FieldsAre(2, "", StartsWith("flag provided but not defined: -x\nUsage:\n")));
}

TEST(Cli, OtherArgumentsAreTheServers) {
  EXPECT_EQ(run_subcommand({}), std::nullopt);
  EXPECT_EQ(run_subcommand({"--name", "migrate"}), std::nullopt);
  EXPECT_EQ(run_subcommand({"status"}), std::nullopt);
  EXPECT_EQ(run_subcommand({"encryption status"}), std::nullopt);
}

TEST(Cli, EveryCommandIsReachableAndHasHelp) {
  for (const Command& command : command_table()) {
    EXPECT_EQ(command.handler != nullptr, subcommands(command_table(), command.path).empty());
    for (const char* flag : {" --help", " -help", " -h"}) {
      const std::vector<std::string> words = absl::StrSplit(std::string(command.path) + flag, ' ');
      EXPECT_THAT(execute(words), FieldsAre(0, StartsWith("Usage: " + command.synopsis()), ""));
    }
  }
}

// The usage was written by hand and omitted `keelson encryption`.
TEST(Cli, HelpNamesEveryCommandAndServerFlag) {
  const Execution help = execute({"--help"});
  EXPECT_EQ(help.exit_code, 0);
  for (const Command& command : command_table()) EXPECT_THAT(help.out, HasSubstr(command.title()));
  for (const config::FlagSpec& spec : config::flag_table()) {
    if (is_file_only(spec) || spec.type == config::FlagType::kIgnored) continue;
    EXPECT_THAT(help.out, HasSubstr("\n  --" + std::string(spec.name)));
  }
}

}  // namespace
}  // namespace keelson::cli
