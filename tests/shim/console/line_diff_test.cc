// The line diff is right, short and bounded.
#include "shim/console/line_diff.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>

#include "api/base/random.h"
#include "shim/console/value_json.h"
#include "shim/console/value_text.h"
#include "tests/support/seed.h"

namespace keelson::console {
namespace {

using Strings = std::vector<std::string>;

Strings numbered_lines(const std::string& prefix, size_t count) {
  Strings lines;
  for (size_t i = 0; i < count; ++i) lines.push_back(prefix + std::to_string(i));
  return lines;
}

// Checks that the diff has both texts, and returns the number of its changes.
size_t checked_changes(const Strings& before, const Strings& after) {
  const std::vector<std::string_view> a(before.begin(), before.end());
  const std::vector<std::string_view> b(after.begin(), after.end());
  const std::vector<DiffLine> lines = diff_lines(a, b);
  std::vector<std::string_view> old_lines, new_lines;
  DiffLine::Kind previous = DiffLine::Kind::kSame;
  for (const DiffLine& line : lines) {
    if (line.kind != DiffLine::Kind::kAdded) old_lines.push_back(line.text);
    if (line.kind != DiffLine::Kind::kRemoved) new_lines.push_back(line.text);
    EXPECT_FALSE(previous == DiffLine::Kind::kAdded && line.kind == DiffLine::Kind::kRemoved);
    previous = line.kind;
  }
  EXPECT_TRUE(old_lines == a);
  EXPECT_TRUE(new_lines == b);
  return static_cast<size_t>(std::ranges::count_if(lines, &DiffLine::is_change));
}

size_t longest_common_subsequence(const Strings& a, const Strings& b) {
  std::vector<size_t> common(b.size() + 1);
  for (const std::string& line : a) {
    std::vector<size_t> row{0};
    for (size_t j = 0; j < b.size(); ++j)
      row.push_back(line == b[j] ? common[j] + 1 : std::max(row[j], common[j + 1]));
    common = row;
  }
  return common.back();
}

TEST(LineDiff, IsTheShortestForRandomTexts) {
  base::SeededRandom random(tests::run_seed());
  const auto text = [&] {
    Strings lines(random.below(13));
    for (std::string& line : lines) line = std::to_string(random.below(3));
    return lines;
  };
  for (int i = 0; i < 3000; ++i) {
    const Strings a = text(), b = text();
    ASSERT_EQ(checked_changes(a, b), a.size() + b.size() - 2 * longest_common_subsequence(a, b));
  }
}

// Two changes that were far apart made all lines between them appear as replaced.
TEST(LineDiff, FindsTheChangesOfALongText) {
  const Strings before = numbered_lines("line ", 100'000);
  for (const size_t distance : {99'999, 100, 25}) {  // with the last, dtl starts anew several times
    Strings after = before;
    size_t changed = 0;
    for (size_t i = 0; i < after.size(); i += distance, ++changed) after[i] = "changed";
    EXPECT_EQ(checked_changes(before, after), 2 * changed);
  }
}

TEST(LineDiff, ReplacesAllOfTextsThatDifferWholly) {
  const std::pair<size_t, size_t> sizes[] = {
      {1500, 1500}, {kMaxValueLines, kMaxValueLines}, {100, kMaxValueLines}, {kMaxValueLines, 0}};
  for (const auto& [before, after] : sizes) {
    Strings a = numbered_lines("a", before), b = numbered_lines("b", after);
    a.emplace_back("end");
    b.emplace_back("end");
    EXPECT_EQ(checked_changes(a, b), before + after);
  }
}

TEST(ChangesJson, FoldsManagedFieldsAndSkipsWhatIsFar) {
  const auto object = [](const std::string& manager, const std::string& last) {
    return R"({"metadata":{"managedFields":[")" + manager + R"("]},"spec":[1,2,3,4,5,)" + last +
           "]}";
  };
  EXPECT_EQ(changes_json(object("a", "6"), object("b", "7"))["changes"], Json::parse(R"({
    "equal": false,
    "rows": [{"kind": "skipped", "count": 2}, {"kind": "fold"}, {"kind": "skipped", "count": 3},
             {"kind": "same", "text": "    2,"}, {"kind": "same", "text": "    3,"},
             {"kind": "same", "text": "    4,"}, {"kind": "same", "text": "    5,"},
             {"kind": "removed", "text": "    6"}, {"kind": "added", "text": "    7"},
             {"kind": "same", "text": "  ]"}, {"kind": "same", "text": "}"}],
    "managed_fields": {"heading": "    \"managedFields\": [", "changed": 2, "rows": [
             {"kind": "same", "text": "    \"managedFields\": ["},
             {"kind": "removed", "text": "      \"a\""}, {"kind": "added", "text": "      \"b\""},
             {"kind": "same", "text": "    ]"}]}})"));
}

TEST(ChangesJson, IsBounded) {
  const Json json = changes_json("a", std::string(kMaxValueLines, '\n'));
  EXPECT_EQ(json["truncated"], true);
  EXPECT_EQ(json["changes"]["rows"].size(), 5001);
  EXPECT_EQ(json["changes"]["rows"].back()["kind"], "cut");
}

}  // namespace
}  // namespace keelson::console
