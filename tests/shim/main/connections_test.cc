// Where the process takes connections, and how many.
#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <memory>
#include <thread>
#include <vector>

#include "cli/migrate/live/etcd_client.h"
#include "shim/client/etcd_channel.h"
#include "tests/shim/main/child.h"
#include "tests/support/status.h"

namespace keelson::main {
namespace {

sockaddr_in local(int port) {
  sockaddr_in at{};
  at.sin_family = AF_INET;
  at.sin_port = htons(static_cast<uint16_t>(port));
  at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return at;
}

int free_port() {
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in at = local(0);
  socklen_t size = sizeof at;
  EXPECT_EQ(bind(fd, reinterpret_cast<sockaddr*>(&at), size), 0);
  getsockname(fd, reinterpret_cast<sockaddr*>(&at), &size);
  close(fd);
  return ntohs(at.sin_port);
}

// A connection that says nothing.
class Idle {
 public:
  explicit Idle(int port) : fd_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    const sockaddr_in to = local(port);
    EXPECT_EQ(connect(fd_, reinterpret_cast<const sockaddr*>(&to), sizeof to), 0);
  }
  ~Idle() { close(fd_); }
  Idle(const Idle&) = delete;
  Idle& operator=(const Idle&) = delete;
  // Has the server closed it within 5 s?
  bool closed() const {
    pollfd at = {fd_, POLLIN, 0};
    return poll(&at, 1, 5000) == 1;
  }

 private:
  int fd_;
};

// Idle connections could take every descriptor of the process; the next segment of the log then did
// not open, and the process ended. 120 stay free, and the metrics listener has
// connections of its own. The one that has been idle for longest makes room for a new one.
TEST(Connections, LeaveDescriptorsToTheLog) {
  const int port = free_port(), metrics = free_port();
  const std::string url = "http://127.0.0.1:" + std::to_string(port);
  ChildOptions options;
  options.folder = make_folder();
  options.descriptors = 120 + 8 + 75;
  options.arguments = {"--listen-client-urls=" + url, "--advertise-client-urls=" + url,
                       "--listen-metrics-urls=http://127.0.0.1:" + std::to_string(metrics),
                       "--io-threads=1"};
  Child child(options);
  EXPECT_THAT(child.wait_line("few client connections"), testing::HasSubstr(R"("connections":75)"));
  ASSERT_NE(child.wait_line("serving client traffic"), "");
  const size_t own = child.open_descriptors();
  {
    std::vector<std::unique_ptr<Idle>> idle;
    for (int i = 0; i < 200; ++i) idle.push_back(std::make_unique<Idle>(port));
    EXPECT_TRUE(idle.front()->closed());
    EXPECT_LE(child.open_descriptors(), own + 75 + 20) << "a few may be ahead of those that leave";
    // One sample decides: the next may fall between an accept and the close that it causes.
    size_t open = child.open_descriptors();
    for (int i = 0; i < 500 && (open > own + 75 || open < own + 70); ++i) {
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
      open = child.open_descriptors();
    }
    EXPECT_LE(open, own + 75) << "eight are the metrics listener's";
    EXPECT_GE(open, own + 70);
    EXPECT_THAT(http_get(metrics, "/health"), testing::HasSubstr(R"("health":"true")"));
    idle.clear();
  }
  std::string health;
  for (int i = 0; i < 100 && health.empty(); ++i) health = http_get(port, "/health");
  EXPECT_THAT(health, testing::HasSubstr(R"("health":"true")"));
}

bool has_v6() {
  const int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in6 at{};
  at.sin6_family = AF_INET6;
  at.sin6_addr = in6addr_loopback;
  const bool out = bind(fd, reinterpret_cast<sockaddr*>(&at), sizeof at) == 0;
  close(fd);
  return out;
}

// 0.0.0.0 takes IPv6 too, but not what another address of the configuration names.
TEST(Connections, AnAddressBesideAllOthers) {
  const int port = free_port();
  const std::string end = ":" + std::to_string(port);
  ChildOptions options;
  options.folder = make_folder();
  options.arguments = {
      "--listen-client-urls=http://0.0.0.0" + end + (has_v6() ? ",http://[::1]" + end : ""),
      "--advertise-client-urls=http://127.0.0.1" + end};
  Child child(options);
  ASSERT_NE(child.wait_line("serving client traffic"), "") << child.err();
  EXPECT_THAT(http_get(port, "/health"), testing::HasSubstr(R"("health":"true")"));
}

// With --auto-tls alone the start was refused.
TEST(Connections, TheCertificateOfAutoTlsIsForTheServer) {
  const int port = free_port();
  const std::string url = "https://0.0.0.0:" + std::to_string(port);
  ChildOptions options;
  options.folder = make_folder();
  options.arguments = {"--listen-client-urls=" + url, "--advertise-client-urls=https://node:1",
                       "--auto-tls", "--name=n"};
  Child child(options);
  ASSERT_NE(child.wait_line("serving client traffic securely"), "") << child.err();
  client::Target target;
  target.port = std::to_string(port);
  target.tls = true;
  target.files.ca_file = options.folder + "/n.etcd/fixtures/client/cert.pem";
  for (const char* host : {"127.0.0.1", "localhost"}) {
    target.host = host;
    int64_t revision = 0;
    EXPECT_OK(migrate::live::EtcdClient(client::dial_to(target)).revision(revision));
  }
}

}  // namespace
}  // namespace keelson::main
