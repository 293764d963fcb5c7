#include "api/base/socket_address.h"

#include <netdb.h>

#include <algorithm>
#include <cstring>

namespace keelson::base {

std::string SocketAddress::host() const {
  char text[NI_MAXHOST] = "";
  getnameinfo(reinterpret_cast<const sockaddr*>(&bytes), size, text, sizeof text, nullptr, 0,
              NI_NUMERICHOST);
  return text;
}

absl::StatusOr<std::vector<SocketAddress>> look_up_host(const std::string& host, uint16_t port,
                                                        HostForm form) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICSERV | (form == HostForm::kNumber ? AI_NUMERICHOST : 0);
  addrinfo* found = nullptr;
  const int code = getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &found);
  if (code != 0) return absl::UnavailableError(gai_strerror(code));
  std::vector<SocketAddress> addresses;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    SocketAddress address{.size = each->ai_addrlen};
    std::memcpy(&address.bytes, each->ai_addr, each->ai_addrlen);
    if (std::ranges::count(addresses, address.host(), &SocketAddress::host) == 0)
      addresses.push_back(address);
  }
  freeaddrinfo(found);
  return addresses;
}

const SocketAddress& preferred_address(const std::vector<SocketAddress>& addresses) {
  const auto v4 = std::ranges::find_if(addresses, &SocketAddress::is_v4);
  return v4 != addresses.end() ? *v4 : addresses.at(0);
}

}  // namespace keelson::base
