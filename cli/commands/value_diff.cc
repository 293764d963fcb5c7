#include "cli/commands/value_diff.h"

#include <algorithm>
#include <cstdint>
#include <span>
#include <vector>

#include "api/base/text.h"
#include "api/base/utf8.h"
#include "shim/console/value_text.h"

namespace keelson::cli {

namespace {

using TextLines = std::span<const std::string_view>;

struct DiffLine {
  char mark = ' ';
  std::string_view text;
};

size_t indent_of(std::string_view line) {
  return std::min(line.find_first_not_of(' '), line.size());
}

// The field has this indentation only in the metadata of the object itself.
std::vector<std::string_view> lines_without_managed_fields(const console::ValueText& value) {
  std::vector<std::string_view> lines = base::split(value.text, '\n');
  if (lines.back().empty()) lines.pop_back();
  const bool is_json = value.format == "json" || value.format == "cbor";
  if (!is_json && value.format != "protobuf") return lines;
  const auto metadata = std::ranges::find(lines, is_json ? R"(  "metadata": {)" : "metadata:");
  const auto first =
      std::find(metadata, lines.end(), is_json ? R"(    "managedFields": [)" : "  managedFields:");
  if (first == lines.end()) return lines;
  const size_t indent = indent_of(*first);
  const auto is_inside = [&](std::string_view line) {
    const std::string_view rest = line.substr(std::min(indent, indent_of(line)));
    return indent_of(line) > indent ||
           (indent_of(line) == indent && rest.starts_with(is_json ? ']' : '-'));
  };
  lines.erase(first, std::find_if_not(first + 1, lines.end(), is_inside));
  return lines;
}

// By their longest common subsequence. If its table would be too large, all lines are replaced.
void append_edits(TextLines before, TextLines after, std::vector<DiffLine>& out) {
  constexpr size_t kMaxCells = size_t{4} << 20;
  const size_t width = after.size() + 1;
  const bool fits = (before.size() + 1) * width <= kMaxCells;
  std::vector<uint16_t> table(fits ? (before.size() + 1) * width : 0);
  const auto common = [&](size_t i, size_t j) { return fits ? table[i * width + j] : uint16_t{0}; };
  for (size_t i = before.size(); fits && i-- > 0;) {
    for (size_t j = after.size(); j-- > 0;) {
      table[i * width + j] = before[i] == after[j] ? common(i + 1, j + 1) + 1
                                                   : std::max(common(i + 1, j), common(i, j + 1));
    }
  }
  size_t i = 0, j = 0;
  while (i < before.size() && j < after.size()) {
    if (before[i] == after[j]) {
      out.push_back({' ', before[i++]});
      ++j;
    } else if (common(i + 1, j) >= common(i, j + 1)) {
      out.push_back({'-', before[i++]});
    } else {
      out.push_back({'+', after[j++]});
    }
  }
  for (const std::string_view line : before.subspan(i)) out.push_back({'-', line});
  for (const std::string_view line : after.subspan(j)) out.push_back({'+', line});
}

std::vector<DiffLine> compare_lines(TextLines before, TextLines after) {
  const size_t shorter = std::min(before.size(), after.size());
  size_t head = 0, tail = 0;
  while (head < shorter && before[head] == after[head]) ++head;
  while (head + tail < shorter &&
         before[before.size() - 1 - tail] == after[after.size() - 1 - tail])
    ++tail;
  std::vector<DiffLine> out;
  for (const std::string_view line : before.first(head)) out.push_back({' ', line});
  append_edits(before.subspan(head, before.size() - head - tail),
               after.subspan(head, after.size() - head - tail), out);
  for (const std::string_view line : before.last(tail)) out.push_back({' ', line});
  return out;
}

}  // namespace

std::string diff_values(std::string_view old_value, std::string_view new_value) {
  constexpr size_t kContextLines = 3;
  const console::ValueText before = console::format_value(old_value);
  const console::ValueText after = console::format_value(new_value);
  const std::vector<DiffLine> lines =
      compare_lines(lines_without_managed_fields(before), lines_without_managed_fields(after));
  std::string out;
  size_t printed = 0;  // the lines before this one are printed or skipped
  for (size_t i = 0; i < lines.size(); ++i) {
    if (lines[i].mark == ' ') continue;
    const size_t first = std::max(printed, i - std::min(i, kContextLines));
    if (first > printed && !out.empty()) out += "...\n";
    printed = std::max(printed, std::min(lines.size(), i + kContextLines + 1));
    for (size_t each = first; each < printed; ++each)
      out += std::string{lines[each].mark, ' '} + base::printable(lines[each].text) + "\n";
  }
  if (before.truncated || after.truncated) out += "... (the value is too long to compare all)\n";
  return out;
}

}  // namespace keelson::cli
