#include "cli/commands/columns.h"

#include <algorithm>

#include "api/base/utf8.h"

namespace keelson::cli {

namespace {

// Assumes one terminal column per UTF-8 code point.
size_t width_of(std::string_view text) {
  return static_cast<size_t>(
      std::ranges::count_if(text, [](char each) { return (each & 0xc0) != 0x80; }));
}

}  // namespace

std::string format_columns(std::vector<std::vector<std::string>> rows, size_t right_aligned) {
  std::vector<size_t> widths;
  for (std::vector<std::string>& row : rows) {
    for (std::string& cell : row) cell = base::escape_controls(cell);
    widths.resize(std::max(widths.size(), row.size()));
    for (size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], width_of(row[i]));
  }
  std::string out;
  for (const std::vector<std::string>& row : rows) {
    std::string line;
    for (size_t i = 0; i < row.size(); ++i) {
      const std::string padding(widths[i] - width_of(row[i]), ' ');
      line += (i == 0 ? "" : "  ") + (i == right_aligned ? padding + row[i] : row[i] + padding);
    }
    line.erase(line.find_last_not_of(' ') + 1);
    out += line + "\n";
  }
  return out;
}

}  // namespace keelson::cli
