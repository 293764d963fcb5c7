// Which addresses a listener is reached by.
#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>

#include "tests/shim/transport/test_server.h"

namespace keelson::transport {
namespace {

sockaddr_in6 loopback_v6(uint16_t port) {
  sockaddr_in6 at{};
  at.sin6_family = AF_INET6;
  at.sin6_port = htons(port);
  at.sin6_addr = in6addr_loopback;
  return at;
}

sockaddr_in loopback_v4(uint16_t port) {
  sockaddr_in at{};
  at.sin_family = AF_INET;
  at.sin_port = htons(port);
  at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return at;
}

// A socket that connects to an address of this machine, or holds it.
class Socket {
 public:
  explicit Socket(int family) : fd_(socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0)) {}
  ~Socket() { close(fd_); }
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;

  template <class Address>
  bool reaches(const Address& at) const {
    return connect(fd_, reinterpret_cast<const sockaddr*>(&at), sizeof at) == 0;
  }
  template <class Address>
  uint16_t hold(Address at) const {
    const uint16_t port = reserve(at);
    return port != 0 && ::listen(fd_, 1) == 0 ? port : 0;
  }
  // The kernel no longer picks this port for others, but a listener may still ask for it.
  template <class Address>
  uint16_t reserve(Address at) const {
    const int on = 1;
    setsockopt(fd_, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(fd_, reinterpret_cast<sockaddr*>(&at), sizeof at) != 0) return 0;
    socklen_t size = sizeof at;
    getsockname(fd_, reinterpret_cast<sockaddr*>(&at), &size);
    return ntohs(reinterpret_cast<const sockaddr_in6&>(at).sin6_port);
  }

 private:
  const int fd_;
};

bool reached_by_v4(uint16_t port) {
  return Socket(AF_INET).reaches(loopback_v4(port));
}
bool reached_by_v6(uint16_t port) {
  return Socket(AF_INET6).reaches(loopback_v6(port));
}
// Without IPv6 on the machine every address is one of IPv4.
bool has_v6() {
  return Socket(AF_INET6).hold(loopback_v6(0)) != 0;
}

Listen at(const std::string& host, uint16_t port = 0) {
  Listen out;
  out.host = host;
  out.port = port;
  return out;
}

// 0.0.0.0, which most configurations have, was reached by IPv4 only. Go, and so etcd, listens for
// both families on it, as on [::].
TEST(Listener, WildcardsHaveBothFamilies) {
  for (const char* host : {"0.0.0.0", "::", ""}) {
    TestServer server;
    ASSERT_EQ(server.listen(at(host)), "");
    server.start();
    EXPECT_TRUE(reached_by_v4(server.port())) << host;
    EXPECT_EQ(reached_by_v6(server.port()), has_v6()) << host;
  }
}

TEST(Listener, OneAddressHasItsOwn) {
  for (const char* host : {"127.0.0.1", "localhost"}) {
    TestServer server;
    ASSERT_EQ(server.listen(at(host)), "");
    server.start();
    EXPECT_TRUE(reached_by_v4(server.port())) << host;
    EXPECT_FALSE(reached_by_v6(server.port())) << host;
  }
}

// http://0.0.0.0:2379,http://[::1]:2379 works, and so does a server beside a forwarder that has the
// port for IPv6 alone.
TEST(Listener, TakesIPv4WhereIPv6IsTaken) {
  const Socket both_families(AF_INET6), other(AF_INET6);
  sockaddr_in6 any{};
  any.sin6_family = AF_INET6;
  // 0, any, on a machine without IPv6.
  const uint16_t port = other.hold(loopback_v6(both_families.reserve(any)));
  TestServer server;
  ASSERT_EQ(server.listen(at("0.0.0.0", port)), "");
  server.start();
  EXPECT_TRUE(reached_by_v4(server.port()));
  const auto messages = server.logger().messages();
  EXPECT_EQ(std::count(messages.begin(), messages.end(),
                       "port is already in use for IPv6; listening on IPv4 only"),
            port != 0 ? 1 : 0);
}

TEST(Listener, ATakenPortIsAnError) {
  const Socket other(AF_INET);
  const uint16_t port = other.hold(loopback_v4(0));
  for (const char* host : {"0.0.0.0", "::", "127.0.0.1"}) {
    const std::string shown = host[0] == ':' ? "[::]" : host;
    EXPECT_EQ(
        TestServer().listen(at(host, port)),
        "listen tcp " + shown + ":" + std::to_string(port) + ": bind: address already in use");
  }
}

}  // namespace
}  // namespace keelson::transport
