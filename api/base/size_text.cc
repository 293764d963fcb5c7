#include "api/base/size_text.h"

#include <string>

#include "absl/numeric/int128.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"

namespace keelson::base {

namespace {

// 0 if the unit is unknown.
uint64_t bytes_per_unit(std::string_view unit) {
  const std::string lower = absl::AsciiStrToLower(std::string(unit));
  if (lower.empty() || lower == "b") return 1;
  const size_t prefix = std::string_view("kmgtp").find(lower[0]);
  const std::string suffix = lower.substr(1);
  const bool binary = suffix == "i" || suffix == "ib";
  const bool decimal = suffix == "b" || (suffix.empty() && (unit != lower || unit == "k"));
  if (prefix == std::string_view::npos || !(binary || decimal)) return 0;
  uint64_t bytes = 1;
  for (size_t i = 0; i <= prefix; ++i) bytes *= binary ? 1024 : 1000;
  return bytes;
}

}  // namespace

std::optional<uint64_t> parse_size(std::string_view text) {
  std::string digits(text.substr(0, text.find_first_not_of("0123456789.")));
  text.remove_prefix(digits.size());
  if (text.size() > 1 && text[0] == ' ') text.remove_prefix(1);
  const uint64_t unit = bytes_per_unit(text);
  size_t decimals = 0;
  if (const size_t point = digits.find('.'); point != std::string::npos) {
    if (unit == 1) return std::nullopt;  // "1.5" lacks its unit
    decimals = digits.erase(point, 1).size() - point;
  }
  uint64_t number = 0;
  if (unit == 0 || !absl::SimpleAtoi(digits, &number)) return std::nullopt;
  absl::uint128 bytes = absl::uint128(number) * unit;
  for (; decimals > 0; --decimals) bytes /= 10;
  if (absl::Uint128High64(bytes) != 0) return std::nullopt;
  return absl::Uint128Low64(bytes);
}

std::string format_bytes(int64_t bytes) {
  if (bytes < 1024) return std::to_string(bytes) + " B";
  constexpr const char* kSuffixes[] = {"KiB", "MiB", "GiB", "TiB"};
  double value = static_cast<double>(bytes) / 1024;
  size_t unit = 0;
  for (; value >= 1024 && unit + 1 < std::size(kSuffixes); ++unit) value /= 1024;
  return absl::StrFormat("%.1f %s", value, kSuffixes[unit]);
}

}  // namespace keelson::base
