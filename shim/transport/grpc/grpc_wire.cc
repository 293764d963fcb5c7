#include "shim/transport/grpc/grpc_wire.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"

namespace keelson::transport {
namespace {

constexpr std::string_view kHexDigits = "0123456789ABCDEF";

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

std::string percent_encode(std::string_view message) {
  std::string out;
  out.reserve(message.size());
  for (char c : message) {
    if (c >= ' ' && c <= '~' && c != '%') {
      out.push_back(c);
      continue;
    }
    const auto byte = static_cast<unsigned char>(c);
    out.push_back('%');
    out.push_back(kHexDigits[byte >> 4]);
    out.push_back(kHexDigits[byte & 15]);
  }
  return out;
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

std::string go_quote(std::string_view text) {
  std::string out = "\"";
  for (char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') {
      out.push_back('\\');
      out.push_back(c);
    } else if (c == '\n' || c == '\r' || c == '\t') {
      out.push_back('\\');
      out.push_back(c == '\n' ? 'n' : c == '\r' ? 'r' : 't');
    } else if (byte < 0x20 || byte == 0x7f) {
      out += "\\x";
      for (int shift : {4, 0}) out.push_back("0123456789abcdef"[byte >> shift & 15]);
    } else {
      out.push_back(c);
    }
  }
  out.push_back('"');
  return out;
}

}  // namespace keelson::transport
