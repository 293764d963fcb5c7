#include "shim/client/client_target.h"

namespace keelson::client {

std::string Target::address() const {
  if (!unix_path.empty()) return unix_path;
  const bool ipv6 = host.find(':') != std::string::npos;
  return (ipv6 ? "[" + host + "]" : host) + ":" + port;
}

absl::StatusOr<Target> parse_target(std::string_view endpoint, const ClientFiles& files) {
  Target out;
  out.tls = endpoint.starts_with("https://");
  if (out.tls || endpoint.starts_with("http://")) endpoint.remove_prefix(out.tls ? 8 : 7);
  if (endpoint.find("://") != std::string_view::npos)
    return absl::InvalidArgumentError("unsupported URL scheme; use http:// or https://");
  while (endpoint.ends_with('/')) endpoint.remove_suffix(1);
  const size_t colon = endpoint.rfind(':');
  if (colon == std::string_view::npos || colon == 0 || colon + 1 == endpoint.size() ||
      endpoint.find('/') != std::string_view::npos || endpoint.starts_with("[]")) {
    return absl::InvalidArgumentError("the address is not host:port");
  }
  out.host = endpoint.substr(0, colon);
  out.port = endpoint.substr(colon + 1);
  if (out.host.starts_with('[') && out.host.ends_with(']')) {
    out.host = out.host.substr(1, out.host.size() - 2);
  }
  out.files = files;
  return out;
}

}  // namespace keelson::client
