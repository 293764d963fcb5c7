// Whatever a command prints is text, even if it has forgotten to escape a name.
#include "cli/commands/output.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "cli/commands/columns.h"
#include "cli/commands/json_text.h"

namespace keelson::cli {
namespace {

TEST(Output, ResultsKeepOnlyTheirNewlines) {
  testing::internal::CaptureStdout();
  print_result("é\x1b[2J\r\u009b\xff\nescaped \\x1b \\\\\n");
  flush_results();
  EXPECT_EQ(testing::internal::GetCapturedStdout(),
            "é\\x1b[2J\\x0d\\xc2\\x9b\\xff\nescaped \\x1b \\\\\n");
}

TEST(Output, AMessageContinuesOnlyOnIndentedLines) {
  testing::internal::CaptureStderr();
  print_message("no key a\nerror: b\x07:\n  first");
  EXPECT_EQ(testing::internal::GetCapturedStderr(), "no key a\\x0aerror: b\\x07:\n  first\n");
}

TEST(Output, ACellStaysInItsRow) {
  EXPECT_EQ(format_columns({{"a\nb", "1"}, {"c", "2"}}, 1), "a\\x0ab  1\nc       2\n");
}

TEST(Output, JsonEscapesInItsOwnWay) {
  EXPECT_EQ(json_line({{"name", "\x7f\u009b\u061c"}}), "{\"name\":\"\\u007f\\u009b\\u061c\"}\n");
}

}  // namespace
}  // namespace keelson::cli
