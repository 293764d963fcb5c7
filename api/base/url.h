// Splits URLs and addresses. Each caller checks the pieces by its own rules. Pure; views in the
// results point into the argument.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "api/base/text.h"

namespace keelson::base {

// Removes "SCHEME://" from `url` and returns SCHEME; nothing if there is none.
inline std::optional<std::string_view> take_url_scheme(std::string_view& url) {
  const size_t end = url.find("://");
  if (end == std::string_view::npos) return std::nullopt;
  const std::string_view scheme = url.substr(0, end);
  url.remove_prefix(end + 3);
  return scheme;
}

// Escapes all but letters, digits and `kept`; by default the unreserved characters of RFC 3986.
inline std::string percent_encode(std::string_view text, std::string_view kept = "-._~") {
  constexpr std::string_view kUpperHex = "0123456789ABCDEF";
  std::string out;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    const bool plain = absl::ascii_isalnum(byte) || kept.find(c) != std::string_view::npos;
    out += plain ? std::string{c} : std::string{'%', kUpperHex[byte >> 4], kUpperHex[byte & 15]};
  }
  return out;
}

// A % without two hex digits stands for itself. A + becomes `plus`.
inline std::string percent_decode(std::string_view text, char plus = '+') {
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    const bool escape = text[i] == '%' && i + 2 < text.size();
    const auto byte = parse_number<unsigned char>(escape ? text.substr(i + 1, 2) : "", 16);
    out += byte ? static_cast<char>(*byte) : text[i] == '+' ? plus : text[i];
    if (byte) i += 2;
  }
  return out;
}

// Likewise, but as in SQLite, %00 ends the text.
inline std::string unescape_uri(std::string_view text, char plus = '+') {
  return std::string(cut(percent_decode(text, plus), '\0').first);
}

struct HostPort {
  std::string_view host;  // without the brackets of an IPv6 address
  std::string_view port;
  bool bracketed = false;
};

// "HOST:PORT", with brackets around an IPv6 address.
inline std::string join_host_port(const std::string& host, uint16_t port) {
  const bool is_v6 = host.find(':') != std::string::npos;
  return (is_v6 ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

// Splits "HOST:PORT" or "[HOST]:PORT" at the last colon; nothing if there is none.
inline std::optional<HostPort> split_host_port(std::string_view address) {
  const size_t colon = address.rfind(':');
  if (colon == std::string_view::npos) return std::nullopt;
  HostPort out{address.substr(0, colon), address.substr(colon + 1)};
  out.bracketed = out.host.starts_with('[') && out.host.ends_with(']');
  if (out.bracketed) out.host = out.host.substr(1, out.host.size() - 2);
  return out;
}

}  // namespace keelson::base
