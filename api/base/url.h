// Splits URLs and addresses. Each caller checks the pieces by its own rules. Pure; views in the
// results point into the argument.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/strings/ascii.h"

namespace keelson::base {

// Removes "SCHEME://" from `url` and returns SCHEME; nothing if there is none.
inline std::optional<std::string_view> take_url_scheme(std::string_view& url) {
  const size_t end = url.find("://");
  if (end == std::string_view::npos) return std::nullopt;
  const std::string_view scheme = url.substr(0, end);
  url.remove_prefix(end + 3);
  return scheme;
}

// Decodes % escapes. As in SQLite, a % without two hex digits stands for itself, and
// %00 ends the text.
inline std::string unescape_uri(std::string_view text) {
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '%' && i + 2 < text.size() && absl::ascii_isxdigit(text[i + 1]) &&
        absl::ascii_isxdigit(text[i + 2])) {
      out += static_cast<char>(std::stoi(std::string(text.substr(i + 1, 2)), nullptr, 16));
      i += 2;
    } else {
      out += text[i];
    }
  }
  return out.substr(0, out.find('\0'));
}

struct HostPort {
  std::string_view host;  // without the brackets of an IPv6 address
  std::string_view port;
  bool bracketed = false;
};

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
