// The command lines of `keelson undo` and `keelson history`, and the text of a diff.
#include <gmock/gmock.h>

#include "absl/strings/str_split.h"
#include "cli/commands/commands.h"
#include "cli/commands/past_access.h"
#include "cli/commands/undo_flags.h"
#include "cli/commands/value_diff.h"

namespace keelson::cli {
namespace {

absl::StatusOr<FlagValues> parse_line(const std::string& command, const std::string& line) {
  const std::vector<std::string> arguments = absl::StrSplit(line, ' ', absl::SkipEmpty());
  return FlagValues::parse(find_command(command_table(), "", command)->flags, arguments, true);
}

// The names, or the error.
std::string undo_targets(const std::string& line) {
  const absl::StatusOr<FlagValues> flags = parse_line("undo", line);
  const auto options = flags.ok() ? parse_undo_flags(*flags) : flags.status();
  EXPECT_EQ(is_usage_error(options.status()), !options.ok());
  std::string out = base::error_text(options.status());
  for (const history::ObjectName& name : options.value_or(undo::UndoOptions()).names)
    out += name.type + "/" + name.name + "@" + name.name_space + " ";
  return out;
}

TEST(UndoFlagsTest, TakesObjectsAsKubectlDoes) {
  EXPECT_EQ(undo_targets("deploy/web"), "deploy/web@default ");
  EXPECT_EQ(undo_targets("-n shop secret a b"), "secret/a@shop secret/b@shop ");
  EXPECT_EQ(undo_targets("ns/shop --yes pvc/data"), "ns/shop@shop pvc/data@shop ");
}

TEST(UndoFlagsTest, NamesMistakes) {
  const std::pair<const char*, const char*> cases[] = {
      {"", "name what to undo"},
      {"shop", "TYPE/NAME"},
      {"namespace/", "TYPE/NAME"},
      {"/registry/namespaces/shop", "TYPE/NAME"},
      {"pod/a --namespace=", "must not be empty"},
      {"pod/a -n a -n b", "only once"},
      {"pod/a --output json", "requires --yes or --dry-run"},
      {"pod/a --to-time=today", "RFC 3339"},
      {"pod/a --user root hunter2", "unexpected argument after --user"},
      {"--user root hunter/2 pod/a", "unexpected argument after --user; name objects before it"}};
  for (const auto& [line, message] : cases)
    EXPECT_THAT(undo_targets(line), ::testing::HasSubstr(message)) << line;
}

TEST(UndoFlagsTest, APrintedCommandHasNoPassword) {
  EXPECT_EQ(connection_flags(*parse_line("undo", "--user=root:a --password=b --backup-url=/it's")),
            R"( --backup-url='/it'"'"'s' --user=root)");
}

TEST(HistoryFlagsTest, TakesAgesAndTimes) {
  const absl::Time now = absl::FromUnixSeconds(10'000);
  const auto options = parse_history_flags(
      *parse_line("history", "namespace/shop --since=2h --until=1970-01-01T02:00:00Z"), now);
  ASSERT_TRUE(options.ok());
  EXPECT_THAT(options->selection.namespaces, ::testing::ElementsAre("shop"));
  EXPECT_EQ(options->since, absl::FromUnixSeconds(2'800));
  EXPECT_EQ(options->until, absl::FromUnixSeconds(7'200));
  EXPECT_FALSE(parse_history_flags(*parse_line("history", "--since=1h --until=2h"), now).ok());
}

TEST(ValueDiffTest, ShowsChangedLinesWithTheirContext) {
  EXPECT_EQ(diff_values("a\nb\nc\nd\ne\nf\ng\nh\ni\nj\n", "A\nb\nc\nd\ne\nf\ng\nh\ni\n"),
            "- a\n+ A\n  b\n  c\n  d\n...\n  g\n  h\n  i\n- j\n");
  EXPECT_EQ(diff_values("a", "a"), "");
  EXPECT_EQ(diff_values("", "\u009b"), "+ \\xc2\\x9b\n");
}

TEST(ValueDiffTest, LeavesOutManagedFields) {
  EXPECT_EQ(diff_values(R"({"metadata":{"managedFields":[{"manager":"a"}],"name":"a"}})",
                        R"({"metadata":{"managedFields":[{"manager":"b"}],"name":"b"}})"),
            "  {\n    \"metadata\": {\n-     \"name\": \"a\"\n+     \"name\": \"b\"\n    }\n  }\n");
}

}  // namespace
}  // namespace keelson::cli
