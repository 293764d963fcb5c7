// What is released goes on working: released_flags.tsv lists every flag, variable and key of the
// configuration file that releases have taken, with a value that worked. Rows are added, never
// changed or removed.
#include <gtest/gtest.h>

#include <fstream>
#include <map>

#include "shim/config/text.h"
#include "tests/shim/config/run.h"

namespace keelson::config {
namespace {

struct ReleasedFlag {
  std::string flag, variable, value, key, yaml;
  std::vector<std::string> beside;  // flags with their own rows
};

std::vector<ReleasedFlag> released() {
  std::vector<ReleasedFlag> out;
  std::ifstream in(KEELSON_RELEASED_FLAGS);
  for (std::string line; std::getline(in, line);) {
    if (line.starts_with("#")) continue;
    const auto c = split(line, '\t');
    EXPECT_EQ(c.size(), 6u) << line;
    ReleasedFlag row{std::string(c[0]), std::string(c[1]), std::string(c[2]),
                     std::string(c[3]), std::string(c[4]), {}};
    for (std::string_view flag : split(c[5], ' ')) {
      if (!flag.empty()) row.beside.emplace_back(flag);
    }
    out.push_back(std::move(row));
  }
  return out;
}

class Released : public testing::Test {
 protected:
  Released() : rows_(released()) {
    for (const ReleasedFlag& row : rows_) by_flag_.emplace(row.flag, row);
  }

  // The row itself and those beside it.
  std::vector<ReleasedFlag> together(const ReleasedFlag& row) const {
    std::vector<ReleasedFlag> out = {row};
    for (const std::string& flag : row.beside) out.push_back(by_flag_.at(flag));
    return out;
  }

  std::vector<ReleasedFlag> rows_;
  std::map<std::string, ReleasedFlag> by_flag_;
};

void expect_taken(const Outcome& outcome, const std::string& what) {
  EXPECT_EQ(outcome.exit_code, -1)
      << what << ": " << outcome.err << (outcome.exit_code == 1 ? error_of(outcome) : "");
  EXPECT_FALSE(has_note(outcome, "unrecognized environment variable")) << what;
  EXPECT_FALSE(has_note(outcome, "unknown key in the configuration file is ignored")) << what;
}

TEST_F(Released, Flags) {
  size_t seen = 0;
  for (const ReleasedFlag& row : rows_) {
    if (row.flag.empty()) continue;
    ++seen;
    Case input;
    for (const ReleasedFlag& one : together(row)) {
      input.arguments.push_back("--" + one.flag + "=" + one.value);
    }
    expect_taken(run(input), "--" + row.flag + "=" + row.value);
  }
  EXPECT_GE(seen, 160u);
  EXPECT_EQ(run({{"--version"}, {}, ""}).exit_code, 0);
  EXPECT_EQ(run({{"--help"}, {}, ""}).exit_code, 0);
}

TEST_F(Released, Variables) {
  for (const ReleasedFlag& row : rows_) {
    // An empty variable is none.
    if (row.variable.empty() || row.value.empty()) continue;
    Case input;
    for (const ReleasedFlag& one : together(row))
      input.environment.emplace_back(one.variable, one.value);
    expect_taken(run(input), row.variable + "=" + row.value);
  }
}

// "a.b: c" as "a: {b: c}".
std::string yaml_line(const ReleasedFlag& row) {
  std::string out, end = "\n";
  for (std::string_view part : split(row.key, '.')) {
    if (!out.empty()) {
      out += "{";
      end.insert(0, "}");
    }
    out.append(part).append(": ");
  }
  return out + row.yaml + end;
}

TEST_F(Released, KeysOfTheFile) {
  size_t seen = 0;
  for (const ReleasedFlag& row : rows_) {
    if (row.key.empty()) continue;
    ++seen;
    std::string text;
    for (const ReleasedFlag& one : together(row)) text += yaml_line(one);
    expect_taken(from_file(text), text);
  }
  EXPECT_GE(seen, 110u);
}

}  // namespace
}  // namespace keelson::config
