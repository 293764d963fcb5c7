// Looks up the addresses of a host name, as libpq does. Thread-safe.
#pragma once

#include <string>
#include <vector>

namespace keelson::postgres {

struct HostAddress {
  std::string text;  // numeric
  int family = 0;    // tells IPv4 from IPv6
  friend bool operator==(const HostAddress&, const HostAddress&) = default;
};

// In the resolver's order, each once. None if `host` is empty or unknown. Blocks.
std::vector<HostAddress> look_up_host(const std::string& host);

}  // namespace keelson::postgres
