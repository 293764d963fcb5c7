// The addresses of hosts, from the system's resolver. Thread-safe.
#pragma once

#include <sys/socket.h>

#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace keelson::base {

struct SocketAddress {
  sockaddr_storage bytes{};
  socklen_t size = 0;

  bool is_v4() const { return bytes.ss_family == AF_INET; }
  // Numeric, with the zone of a link-local address.
  std::string host() const;
};

enum class HostForm { kNameOrNumber, kNumber };

// At least one, in the resolver's order and each once; or Unavailable with the resolver's reason.
// For a name it blocks, for some seconds if a name server does not respond.
absl::StatusOr<std::vector<SocketAddress>> look_up_host(const std::string& host, uint16_t port = 0,
                                                        HostForm form = HostForm::kNameOrNumber);

// The one that Go uses: the first of IPv4, or else the first. REQUIRES: there is one.
const SocketAddress& preferred_address(const std::vector<SocketAddress>& addresses);

}  // namespace keelson::base
