#include "shim/config/values.h"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <limits>
#include <optional>
#include <type_traits>

#include "absl/strings/str_join.h"
#include "api/base/check.h"
#include "api/base/duration_text.h"
#include "api/base/size_text.h"
#include "shim/config/text.h"

namespace keelson::config {

namespace {

template <typename Integer>
ParseStatus parse_integer(std::string_view text, Integer& out) {
  if constexpr (std::is_signed_v<Integer>) {
    return parse_signed(text, out);
  } else {
    return parse_unsigned(text, out);
  }
}

// These give the normal form of a value, or nothing if it is invalid.
template <typename Integer>
std::optional<std::string> normal_integer(std::string_view text,
                                          Integer max = std::numeric_limits<Integer>::max()) {
  Integer value = 0;
  if (parse_integer(text, value) != ParseStatus::kOk || value > max) return std::nullopt;
  return std::to_string(value);
}

template <typename Integer>
std::optional<std::string> normal_size(std::string_view text, uint64_t unit = 1) {
  if (auto number = normal_integer<Integer>(text)) return number;
  const std::optional<uint64_t> bytes = base::parse_size(text);
  if (!bytes) return std::nullopt;
  return normal_integer<Integer>(std::to_string(*bytes / unit + (*bytes % unit != 0)));
}

std::optional<std::string> normal_time(std::string_view text, base::Duration unit) {
  if (auto number = normal_integer<uint64_t>(text)) return number;
  const std::optional<base::Duration> duration = base::parse_duration(text);
  if (!duration || duration->count() < 0 || (*duration % unit).count() != 0) return std::nullopt;
  return std::to_string(*duration / unit);
}

std::optional<std::string> normal_form(const FlagSpec& spec, std::string_view text) {
  const auto as_given_if = [&](bool valid) {
    return valid ? std::optional(std::string(text)) : std::nullopt;
  };
  switch (spec.type) {
    case FlagType::kBool: {
      bool value = false;
      if (!parse_bool(text, value)) return std::nullopt;
      return value ? "true" : "false";
    }
    case FlagType::kInt:
    case FlagType::kInt64:
      return normal_integer<int64_t>(text);
    case FlagType::kUint:
    case FlagType::kUint64:
      return normal_integer<uint64_t>(text);
    case FlagType::kUint32:
      return normal_integer<uint64_t>(text, UINT32_MAX);
    case FlagType::kBytes:
      return normal_size<uint64_t>(text);
    case FlagType::kSignedBytes:
      return normal_size<int64_t>(text);
    case FlagType::kMebibytes:
      return normal_size<uint64_t>(text, 1 << 20);
    case FlagType::kMilliseconds:
      return normal_time(text, std::chrono::milliseconds(1));
    case FlagType::kSeconds:
      return normal_time(text, std::chrono::seconds(1));
    case FlagType::kYears:
      return normal_time(text, std::chrono::days(365));
    case FlagType::kDuration:
      return as_given_if(base::parse_duration(text).has_value());
    case FlagType::kChoice:
      return as_given_if(std::ranges::count(split(spec.choices, '|'), text) != 0);
    default:
      return std::string(text);
  }
}

// Checks `text` and gives its normal form.
std::string check(const FlagSpec& spec, std::string_view text, std::string& out) {
  const std::optional<std::string> normal = normal_form(spec, text);
  if (!normal) {
    // etcd's e2e tests wait for the repeated value.
    const std::string prefix =
        spec.name == "v2-deprecation" ? "invalid value " + quoted(text) + "; " : "";
    return prefix + "expected " + valid_forms(spec);
  }
  out = spec.type == FlagType::kUrls && text.empty() ? spec.fallback : *normal;
  std::vector<Url> urls;
  if (spec.type == FlagType::kUrls && !text.empty()) return parse_urls(text, urls);
  std::vector<std::pair<std::string, bool>> gates;
  std::string error;
  if (spec.type == FlagType::kGates) error = parse_gates(text, gates);
  if (spec.type == FlagType::kOrigins && text != "*") error = parse_urls(text, urls);
  return error.empty() ? "" : error + "; expected " + valid_forms(spec);
}

// Cuts "0x", "0o", "0b" or a leading "0" off and tells the base.
int take_base(std::string_view& text) {
  if (text.size() < 2 || text[0] != '0') return 10;
  char kind = static_cast<char>(std::tolower(static_cast<unsigned char>(text[1])));
  int base = kind == 'x' ? 16 : kind == 'o' ? 8 : kind == 'b' ? 2 : 0;
  text.remove_prefix(base == 0 ? 1 : 2);
  return base == 0 ? 8 : base;
}

}  // namespace

std::string valid_forms(const FlagSpec& spec) {
  switch (spec.type) {
    case FlagType::kBool:
      return "true or false";
    case FlagType::kInt:
    case FlagType::kInt64:
      return "a whole number that fits in 64 bits";
    case FlagType::kUint:
    case FlagType::kUint64:
      return "a whole number that is not negative and fits in 64 bits";
    case FlagType::kUint32:
      return "a whole number from 0 to 4294967295";
    case FlagType::kBytes:
    case FlagType::kSignedBytes:
      return "a number of bytes, or a size such as 8GB, 512MiB or 512Mi";
    case FlagType::kMebibytes:
      return "a number of MiB, or a size such as 8GB or 512MiB";
    case FlagType::kMilliseconds:
      return "a whole number of milliseconds, such as 100, 100ms or 5s";
    case FlagType::kSeconds:
      return "a whole number of seconds, such as 300, 300s or 5m";
    case FlagType::kYears:
      return "a whole number of years, such as 2 or 730d";
    case FlagType::kDuration:
      return "a duration with a unit, such as 500ms, 30s, 5m, 168h or 7d";
    case FlagType::kUrls:
      return "comma-separated URLs such as https://10.0.0.1:2379 or unix:///run/keelson.sock";
    case FlagType::kOrigins:
      return "*, or comma-separated URLs such as https://example.com:443";
    case FlagType::kChoice:
      return "one of " + absl::StrJoin(split(spec.choices, '|'), ", ", absl::StreamFormatter());
    case FlagType::kGates:
      return "comma-separated NAME=true or NAME=false, where NAME is one of " +
             absl::StrJoin(gate_table(), ", ",
                           [](std::string* out, const GateSpec& gate) { out->append(gate.name); });
    case FlagType::kList:
    case FlagType::kNames:
      return "comma-separated values";
    case FlagType::kString:
    case FlagType::kIgnored:
      break;
  }
  return "a string";
}

bool parse_bool(std::string_view text, bool& out) {
  for (std::string_view word : {"1", "t", "T", "TRUE", "true", "True"}) {
    if (text == word) return out = true;
  }
  out = false;
  for (std::string_view word : {"0", "f", "F", "FALSE", "false", "False"}) {
    if (text == word) return true;
  }
  return false;
}

ParseStatus parse_unsigned(std::string_view text, uint64_t& out) {
  out = 0;
  // Underscores stand between digits, or between the prefix and the first digit.
  if (text.starts_with('_') || text.ends_with('_') || text.find("__") != std::string_view::npos)
    return ParseStatus::kSyntax;
  const int base = take_base(text);
  std::string digits(text);
  std::erase(digits, '_');
  const char* const last = digits.data() + digits.size();
  const auto [end, error] = std::from_chars(digits.data(), last, out, base);
  if (end != last || error == std::errc::invalid_argument) return ParseStatus::kSyntax;
  return error == std::errc() ? ParseStatus::kOk : ParseStatus::kRange;
}

ParseStatus parse_signed(std::string_view text, int64_t& out) {
  bool negative = !text.empty() && text[0] == '-';
  if (negative || (!text.empty() && text[0] == '+')) text.remove_prefix(1);
  uint64_t magnitude = 0;
  ParseStatus status = parse_unsigned(text, magnitude);
  out = 0;
  if (status != ParseStatus::kOk) return status;
  uint64_t most = (uint64_t{1} << 63) - (negative ? 0 : 1);
  if (magnitude > most) return ParseStatus::kRange;
  out = static_cast<int64_t>(negative ? 0 - magnitude : magnitude);
  return ParseStatus::kOk;
}

std::string parse_gates(std::string_view text, std::vector<std::pair<std::string, bool>>& out) {
  for (std::string_view piece : split(text, ',')) {
    if (piece.empty()) continue;
    size_t equals = piece.find('=');
    std::string name(trim(piece.substr(0, equals)));
    if (equals == std::string_view::npos) return "missing bool value for " + name;
    std::string_view value = trim(piece.substr(equals + 1));
    bool on = false;
    if (!parse_bool(value, on)) return "invalid value of " + name + "=" + std::string(value);
    auto gates = gate_table();
    if (std::none_of(gates.begin(), gates.end(), [&](auto& gate) { return gate.name == name; })) {
      return "unrecognized feature gate: " + name;
    }
    out.emplace_back(std::move(name), on);
  }
  return "";
}

std::vector<std::string> split_list(std::string_view text) {
  std::vector<std::string> out;
  if (text.empty()) return out;
  for (std::string_view piece : split(text, ',')) {
    out.emplace_back(trim(piece));
  }
  return out;
}

Values::Values() {
  for (const FlagSpec& spec : flag_table()) text_.emplace_back(spec.fallback);
  set_.resize(text_.size());
}

std::string Values::set(int flag, std::string_view text) {
  size_t i = static_cast<size_t>(flag);
  std::string normal;
  std::string error = check(flag_table()[i], text, normal);
  if (!error.empty()) return error;
  if (flag_table()[i].type == FlagType::kGates && set_[i]) normal.insert(0, text_[i] + ",");
  text_[i] = std::move(normal);
  set_[i] = true;
  return "";
}

void Values::clear(std::string_view name) {
  text_[at(name)] = flag_table()[at(name)].fallback;
  set_[at(name)] = false;
}

bool Values::is_default(int flag) const {
  const FlagSpec& spec = flag_table()[static_cast<size_t>(flag)];
  if (spec.type == FlagType::kDuration) {
    return base::parse_duration(text(flag)) == base::parse_duration(spec.fallback);
  }
  return text(flag) == spec.fallback;
}

size_t Values::at(std::string_view name) {
  int flag = find_flag(name);
  KEELSON_CHECK(flag >= 0, "the flag is in the table");
  return static_cast<size_t>(flag);
}

int64_t Values::integer(std::string_view name) const {
  int64_t out = 0;
  parse_signed(text(name), out);
  return out;
}

uint64_t Values::number(std::string_view name) const {
  uint64_t out = 0;
  parse_unsigned(text(name), out);
  return out;
}

base::Duration Values::duration(std::string_view name) const {
  return base::parse_duration(text(name)).value_or(base::Duration(0));
}

std::vector<Url> Values::urls(std::string_view name) const {
  std::vector<Url> out;
  if (!text(name).empty()) parse_urls(text(name), out);
  return out;
}

std::vector<std::string> Values::list(std::string_view name) const {
  return split_list(text(name));
}

}  // namespace keelson::config
