#include "shim/console/host_check.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "api/base/url.h"

namespace keelson::console {

bool is_loopback(std::string_view host) {
  // No DNS name consists of digits and dots alone.
  const bool numeric = host.find_first_not_of("0123456789.") == std::string_view::npos;
  return host == "localhost" || host == "::1" || (numeric && host.starts_with("127."));
}

std::string host_of(std::string_view address) {
  base::take_url_scheme(address);
  if (address.starts_with('[')) {
    address = address.substr(1, address.find(']') - 1);
  } else if (std::ranges::count(address, ':') == 1) {
    address = address.substr(0, address.find(':'));
  }
  if (address.ends_with('.')) address.remove_suffix(1);
  return absl::AsciiStrToLower(std::string(address));
}

HostCheck::HostCheck(const std::vector<std::string>& addresses) {
  for (const std::string& address : addresses) {
    std::string host = host_of(address);
    if (!host.empty() && host != "*" && host != "0.0.0.0" && host != "::")
      hosts_.push_back(std::move(host));
  }
}

bool HostCheck::allows(std::string_view host_header) const {
  if (host_header.find('/') != std::string_view::npos) return false;
  const std::string host = host_of(host_header);
  return is_loopback(host) || std::ranges::find(hosts_, host) != hosts_.end();
}

}  // namespace keelson::console
