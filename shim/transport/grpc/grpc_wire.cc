#include "shim/transport/grpc/grpc_wire.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "api/base/url.h"

namespace keelson::transport {
namespace {

// Nanoseconds of a unit letter, 0 for anything else.
int64_t unit_nanoseconds(char unit) {
  switch (unit) {
    case 'H':
      return 3'600'000'000'000;
    case 'M':
      return 60'000'000'000;
    case 'S':
      return 1'000'000'000;
    case 'm':
      return 1'000'000;
    case 'u':
      return 1'000;
    case 'n':
      return 1;
    default:
      return 0;
  }
}

bool is_base64_digit(char c) {
  return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '+' || c == '/';
}

}  // namespace

std::optional<base::Duration> parse_timeout(std::string_view text, std::string& error) {
  const auto fail = [&](std::string_view what) {
    error = "transport: timeout " + std::string(what) + ": " + go_quote(text);
    return std::nullopt;
  };
  if (text.size() < 2) return fail("string is too short");
  if (text.size() > 9) return fail("string is too long");
  const int64_t unit = unit_nanoseconds(text.back());
  if (unit == 0) return fail("unit is not recognized");
  int64_t number = 0;
  for (char c : text.substr(0, text.size() - 1)) {
    if (c < '0' || c > '9') {
      error = "strconv.ParseUint: parsing " + go_quote(text.substr(0, text.size() - 1)) +
              ": invalid syntax";
      return std::nullopt;
    }
    number = number * 10 + (c - '0');
  }
  if (number > INT64_MAX / unit) return base::Duration(INT64_MAX);
  return base::Duration(number * unit);
}

std::string encode_grpc_message(std::string_view message) {
  return base::percent_encode(message, R"( !"#$&'()*+,-./:;<=>?@[\]^_`{|}~)");
}

std::string base64_encode(std::string_view bytes) {
  std::string out = absl::Base64Escape({bytes.data(), bytes.size()});
  while (out.ends_with('=')) out.pop_back();
  return out;
}

std::optional<std::string> base64_decode(std::string_view text) {
  if (text.size() % 4 == 0)
    for (int i = 0; i < 2 && !text.empty() && text.back() == '='; ++i) text.remove_suffix(1);
  // Unlike grpc-go, Abseil skips spaces and accepts '.' as padding.
  if (!std::ranges::all_of(text, is_base64_digit)) return std::nullopt;
  std::string out;
  if (!absl::Base64Unescape({text.data(), text.size()}, &out)) return std::nullopt;
  return out;
}

ContentType classify_content_type(std::string_view value) {
  constexpr std::string_view kPrefix = "application/grpc";
  if (!value.starts_with(kPrefix)) return ContentType::kOther;
  value.remove_prefix(kPrefix.size());
  if (value.empty() || value[0] == '+' || value[0] == ';') return ContentType::kGrpc;
  return ContentType::kMalformedGrpc;
}

}  // namespace keelson::transport
