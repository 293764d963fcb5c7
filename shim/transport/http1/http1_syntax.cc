#include "shim/transport/http1/http1_syntax.h"

#include <algorithm>
#include <cctype>

#include "api/base/text.h"

namespace keelson::transport::http1 {

bool is_token(std::string_view text) {
  constexpr std::string_view kMarks = "!#$%&'*+-.^_`|~";
  return !text.empty() && std::all_of(text.begin(), text.end(), [&](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) || kMarks.find(c) != kMarks.npos;
  });
}

std::string_view trim(std::string_view text) {
  return base::trim(text, " \t");
}

std::string lower(std::string_view text) {
  return absl::AsciiStrToLower(std::string(text));
}

bool lists(std::string_view list, std::string_view word) {
  return std::ranges::any_of(base::split(list, ','),
                             [&](std::string_view each) { return lower(trim(each)) == word; });
}

std::string_view cut_line(std::string_view text, size_t newline) {
  std::string_view line = text.substr(0, newline);
  if (line.ends_with('\r')) line.remove_suffix(1);
  return line;
}

std::string_view take_head(std::string_view& in, bool& too_long) {
  while (in.starts_with("\r\n")) in.remove_prefix(2);  // RFC 9112 2.2
  size_t end = in.find("\n\r\n"), skip = 3;
  if (const size_t bare = in.find("\n\n"); bare < end) end = bare, skip = 2;
  too_long = std::min(end, in.size()) > kMaxHeadBytes;
  if (too_long || end == in.npos) return {};
  const std::string_view head = in.substr(0, end + skip);
  in.remove_prefix(head.size());
  return head;
}

std::string_view parse_field(std::string_view line, Metadata& out) {
  const size_t colon = line.find(':');
  if (colon == line.npos || !is_token(line.substr(0, colon))) return "malformed header";
  const std::string_view value = trim(line.substr(colon + 1));
  for (char c : value)
    if ((static_cast<unsigned char>(c) < 0x20 && c != '\t') || c == 0x7f)
      return "malformed header value";
  out.emplace_back(lower(line.substr(0, colon)), value);
  return "";
}

bool parse_length(std::string_view value, uint64_t& out) {
  if (value.empty() || value.size() > 18 ||
      !std::all_of(value.begin(), value.end(), [](char c) { return c >= '0' && c <= '9'; }))
    return false;
  out = std::stoull(std::string(value));
  return true;
}

void append_field(std::string_view name, std::string_view value, std::string& out) {
  bool start = true;
  for (char c : name) {
    out.push_back(start ? static_cast<char>(std::toupper(static_cast<unsigned char>(c))) : c);
    start = c == '-';
  }
  out += ": ";
  // A line break in a value would start a header of its own.
  for (char c : value) out.push_back(c == '\r' || c == '\n' ? ' ' : c);
  out += "\r\n";
}

}  // namespace keelson::transport::http1
