// The traces in cases/ (tests/support/trace_files.h): members driven by hand, and what they say to
// each other. One rule a file, with the commands of tests/support/raft_script.h.

#include <gtest/gtest.h>

#include <string>

#include "tests/support/raft_script.h"
#include "tests/support/trace_files.h"

namespace keelson::tests {
namespace {

class Case : public testing::TestWithParam<std::string> {};

TEST_P(Case, IsAsWritten) {
  RaftScript script;
  expect_trace(KEELSON_CASES, GetParam(),
               [&](const std::string& line) { return script.run(line); });
  EXPECT_EQ(script.complaint(), "");
}

INSTANTIATE_TEST_SUITE_P(Raft, Case, testing::ValuesIn(trace_names(KEELSON_CASES)),
                         [](const auto& name) { return name.param; });

}  // namespace
}  // namespace keelson::tests
