// The text of reports.
#include "shim/diagnostics/text.h"

#include <gtest/gtest.h>

#include "api/base/size_text.h"
#include "api/base/utf8.h"

namespace keelson::diagnostics {
namespace {

TEST(Text, EscapesWhatATerminalWouldInterpret) {
  EXPECT_EQ(base::printable("a \"é\" 日本"), "a \"é\" 日本");
  EXPECT_EQ(base::printable(std::string_view("\0\x7f\\x", 4)), "\\x00\\x7f\\\\x");
  EXPECT_EQ(base::printable("\xc2\x9b"), "\\xc2\\x9b");  // C1's control sequence introducer
  EXPECT_EQ(base::printable(std::string({'\xe2', '\x80', '\xae'})),
            "\\xe2\\x80\\xae");                          // right-to-left
  EXPECT_EQ(base::printable("\xe6\x97"), "\\xe6\\x97");  // truncated
}

TEST(Text, FormatsFigures) {
  EXPECT_EQ(base::format_bytes(1023), "1023 B");
  EXPECT_EQ(base::format_bytes(3 << 19), "1.5 MiB");
  EXPECT_EQ(format_duration(std::chrono::microseconds(250)), "0.25 ms");
  EXPECT_EQ(format_duration(std::chrono::minutes(5)), "5 min");
  EXPECT_EQ(format_time(86400), "1970-01-02T00:00:00Z");
}

}  // namespace
}  // namespace keelson::diagnostics
