#include "cli/commands/value_diff.h"

#include <vector>

#include "api/base/utf8.h"
#include "shim/console/line_diff.h"
#include "shim/console/value_text.h"

namespace keelson::cli {
namespace {

// A final line break begins no further line.
console::TextLines compared_lines(const console::ValueLines& value) {
  const console::TextLines lines = value.others;
  return lines.back().empty() ? lines.first(lines.size() - 1) : lines;
}

}  // namespace

std::string diff_values(std::string_view old_value, std::string_view new_value) {
  using Kind = console::DiffLine::Kind;
  constexpr size_t kContextLines = 3;
  const console::ValueText old_text = console::format_value(old_value);
  const console::ValueText new_text = console::format_value(new_value);
  const console::ValueLines before = console::split_value(old_text);
  const console::ValueLines after = console::split_value(new_text);
  const std::vector<console::DiffLine> lines = console::skip_unchanged(
      console::diff_lines(compared_lines(before), compared_lines(after)), kContextLines);
  std::string out;
  for (const console::DiffLine& line : lines) {
    const bool is_inner = &line != &lines.front() && &line != &lines.back();
    if (line.kind == Kind::kSkipped && is_inner) out += "...\n";
    if (line.kind == Kind::kSame) out += "  " + base::printable(line.text) + "\n";
    if (line.kind == Kind::kRemoved) out += "- " + base::printable(line.text) + "\n";
    if (line.kind == Kind::kAdded) out += "+ " + base::printable(line.text) + "\n";
  }
  if (before.truncated || after.truncated) out += "... (the value is too long to compare all)\n";
  return out;
}

}  // namespace keelson::cli
