#include "shim/transport/io/names.h"

#include <netdb.h>

#include <cstring>
#include <utility>

namespace keelson::transport {
namespace {

// "" or what the system says.
std::string look_up(const std::string& host, uint16_t port, int flags,
                    std::vector<SocketAddress>& out) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags | AI_NUMERICSERV;
  addrinfo* found = nullptr;
  const int code = getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &found);
  if (code != 0) return gai_strerror(code);
  for (const addrinfo* at = found; at != nullptr; at = at->ai_next) {
    SocketAddress& address = out.emplace_back();
    std::memcpy(&address.bytes, at->ai_addr, at->ai_addrlen);
    address.size = at->ai_addrlen;
  }
  freeaddrinfo(found);
  return "";
}

}  // namespace

SocketAddress numeric_address(const std::string& ip) {
  std::vector<SocketAddress> found;
  return look_up(ip, 0, AI_NUMERICHOST, found).empty() ? found.front() : SocketAddress();
}

void Names::find(const std::string& host, uint16_t port, Found found) {
  std::vector<SocketAddress> addresses;
  if (look_up(host, port, AI_NUMERICHOST, addresses).empty()) return found(addresses, "");
  std::lock_guard lock(mutex_);
  Lookup& lookup = lookups_[{host, port}];
  lookup.waiting.push_back(std::move(found));
  if (lookup.waiting.size() > 1) return;
  lookup.thread.reset();  // of an earlier one, which needs the mutex no more
  lookup.thread = threads_.start("names", [this, host, port, &lookup] { run(host, port, lookup); });
}

void Names::run(const std::string& host, uint16_t port, Lookup& lookup) {
  std::vector<SocketAddress> addresses;
  const std::string error = look_up(host, port, 0, addresses);
  std::vector<Found> waiting;
  {
    std::lock_guard lock(mutex_);
    waiting.swap(lookup.waiting);
  }
  for (const Found& found : waiting) found(addresses, error);
}

}  // namespace keelson::transport
