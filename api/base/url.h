// Splits URLs and addresses. Each caller checks the pieces by its own rules. Pure; the results
// point into the argument.
#pragma once

#include <optional>
#include <string_view>

namespace keelson::base {

// Removes "SCHEME://" from `url` and returns SCHEME; nothing if there is none.
inline std::optional<std::string_view> take_url_scheme(std::string_view& url) {
  const size_t end = url.find("://");
  if (end == std::string_view::npos) return std::nullopt;
  const std::string_view scheme = url.substr(0, end);
  url.remove_prefix(end + 3);
  return scheme;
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
