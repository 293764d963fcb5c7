#include "shim/client/client_target.h"

#include "api/base/url.h"

namespace keelson::client {

std::string Target::address() const {
  if (!unix_path.empty()) return unix_path;
  const bool ipv6 = host.find(':') != std::string::npos;
  return (ipv6 ? "[" + host + "]" : host) + ":" + port;
}

absl::StatusOr<Target> parse_target(std::string_view endpoint, const ClientFiles& files) {
  Target out;
  const std::string_view scheme = base::take_url_scheme(endpoint).value_or("http");
  out.tls = scheme == "https";
  if ((!out.tls && scheme != "http") || base::take_url_scheme(endpoint))
    return absl::InvalidArgumentError("unsupported URL scheme; use http:// or https://");
  if (endpoint.find('@') != std::string_view::npos)
    return absl::InvalidArgumentError("the URL must not contain a user or a password");
  while (endpoint.ends_with('/')) endpoint.remove_suffix(1);
  const std::optional<base::HostPort> address = base::split_host_port(endpoint);
  if (!address || address->host.empty() || address->port.empty() ||
      endpoint.find('/') != std::string_view::npos || endpoint.starts_with("[]"))
    return absl::InvalidArgumentError("the address is not host:port");
  out.host = address->host;
  out.port = address->port;
  out.files = files;
  return out;
}

}  // namespace keelson::client
