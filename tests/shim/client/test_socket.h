// A bare socket, for servers that refuse connections, stay silent or do not speak gRPC.
#pragma once

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <string>

namespace keelson::client {

// Bound from the start, but refuses connections until listen().
class TestSocket {
 public:
  // On a free loopback port.
  TestSocket() : fd_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof at;
    EXPECT_EQ(bind(fd_, reinterpret_cast<sockaddr*>(&at), size), 0);
    getsockname(fd_, reinterpret_cast<sockaddr*>(&at), &size);
    port_ = ntohs(at.sin_port);
  }
  // The abstract Unix socket "@name".
  explicit TestSocket(const std::string& name)
      : fd_(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_un at{};
    at.sun_family = AF_UNIX;
    name.copy(at.sun_path + 1, sizeof at.sun_path - 1, 1);
    const size_t size = offsetof(sockaddr_un, sun_path) + name.size();
    EXPECT_EQ(bind(fd_, reinterpret_cast<sockaddr*>(&at), static_cast<socklen_t>(size)), 0);
  }
  ~TestSocket() { close(fd_); }
  TestSocket(const TestSocket&) = delete;
  TestSocket& operator=(const TestSocket&) = delete;

  uint16_t port() const { return port_; }
  void listen() const { EXPECT_EQ(::listen(fd_, 4), 0); }

  // Accepts one client and sends `greeting`. Once `awaited` has arrived, runs `then` with the
  // descriptor. Returns when the client disconnects.
  template <class Then>
  void serve(const std::string& greeting, const std::string& awaited, const Then& then) const {
    const int peer = accept(fd_, nullptr, nullptr);
    send(peer, greeting.data(), greeting.size(), MSG_NOSIGNAL);
    std::string received;
    bool arrived = false;
    char buffer[4096];
    for (ssize_t size; (size = recv(peer, buffer, sizeof buffer, 0)) > 0;) {
      received.append(buffer, static_cast<size_t>(size));
      if (arrived || received.find(awaited) == std::string::npos) continue;
      arrived = true;
      then(peer);
    }
    EXPECT_TRUE(arrived) << awaited;
    close(peer);
  }

 private:
  const int fd_;
  uint16_t port_ = 0;
};

}  // namespace keelson::client
