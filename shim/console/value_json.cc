#include "shim/console/value_json.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "shim/console/line_diff.h"
#include "shim/console/value_text.h"

namespace keelson::console {
namespace {

constexpr size_t kDiffContextLines = 4, kMaxDiffRows = 5000;
// No value's text has this character.
constexpr std::string_view kFoldLine("\0", 1);

std::vector<std::string_view> with_fold(const ValueLines& value) {
  std::vector<std::string_view> lines = value.others;
  if (!value.managed_fields.empty())
    lines.insert(lines.begin() + static_cast<ptrdiff_t>(value.managed_fields_at), kFoldLine);
  return lines;
}

Json diff_row(const DiffLine& line) {
  if (line.text == kFoldLine) return {{"kind", "fold"}};
  switch (line.kind) {
    case DiffLine::Kind::kSame:
      return {{"kind", "same"}, {"text", line.text}};
    case DiffLine::Kind::kRemoved:
      return {{"kind", "removed"}, {"text", line.text}};
    case DiffLine::Kind::kAdded:
      return {{"kind", "added"}, {"text", line.text}};
    case DiffLine::Kind::kSkipped:
      break;
  }
  return {{"kind", "skipped"}, {"count", line.skipped}};
}

Json diff_rows(std::span<const DiffLine> lines) {
  Json rows = Json::array();
  for (const DiffLine& line : lines.first(std::min(lines.size(), kMaxDiffRows)))
    rows.push_back(diff_row(line));
  if (lines.size() > kMaxDiffRows) rows.push_back({{"kind", "cut"}});
  return rows;
}

// If nothing has changed in them, all their lines are shown.
Json managed_fields_changes(TextLines before, TextLines after) {
  std::vector<DiffLine> lines = diff_lines(before, after);
  const auto changed = std::ranges::count_if(lines, &DiffLine::is_change);
  const std::string_view heading = lines.empty() ? "" : lines.front().text;
  if (changed > 0) lines = skip_unchanged(lines, kDiffContextLines);
  return {{"heading", heading}, {"changed", changed}, {"rows", diff_rows(lines)}};
}

}  // namespace

Json value_json(std::string_view value) {
  const ValueText shown = format_value(value);
  const ValueLines lines = split_value(shown);
  return {{"format", shown.format},
          {"text", shown.text},
          {"truncated", shown.truncated},
          {"managed_fields",
           {{"first", lines.managed_fields_at}, {"count", lines.managed_fields.size()}}}};
}

Json changes_json(std::string_view old_value, std::string_view new_value) {
  const ValueText old_text = format_value(old_value), new_text = format_value(new_value);
  const ValueLines before = split_value(old_text), after = split_value(new_text);
  const std::vector<DiffLine> lines = diff_lines(with_fold(before), with_fold(after));
  Json changes = {
      {"equal", old_text.text == new_text.text},
      {"rows", diff_rows(skip_unchanged(lines, kDiffContextLines, kFoldLine))},
      {"managed_fields", managed_fields_changes(before.managed_fields, after.managed_fields)}};
  return {{"format", new_text.format},
          {"truncated", before.truncated || after.truncated},
          {"changes", std::move(changes)}};
}

}  // namespace keelson::console
