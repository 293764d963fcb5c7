// Members find each other by the records of a name server, one of the test's own on loopback.
#include "shim/discovery/srv.h"

#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <map>
#include <thread>

#include "tests/support/quiet_logger.h"
#include "tests/support/status.h"

namespace keelson::discovery {
namespace {

using testing::HasSubstr;

void append16(std::string& out, size_t value) {
  out += static_cast<char>(value >> 8);
  out += static_cast<char>(value);
}

// Answers each question with the SRV records of its name, all at "localhost"; without any there is
// no such name.
class NameServer {
 public:
  explicit NameServer(std::map<std::string, std::vector<uint16_t>> ports)
      : ports_(std::move(ports)), socket_(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof at;
    EXPECT_EQ(::bind(socket_, reinterpret_cast<sockaddr*>(&at), size), 0);
    ::getsockname(socket_, reinterpret_cast<sockaddr*>(&at), &size);
    port_ = ntohs(at.sin_port);
    thread_ = std::thread([this] { run(); });
  }
  ~NameServer() {
    ::shutdown(socket_, SHUT_RDWR);  // wakes recvfrom()
    thread_.join();
    ::close(socket_);
  }
  uint16_t port() const { return port_; }

 private:
  void run() {
    constexpr size_t kHead = 12;
    char buffer[512];
    sockaddr_in from{};
    socklen_t size = sizeof from;
    ssize_t got = 0;
    while ((got = ::recvfrom(socket_, buffer, sizeof buffer, 0, reinterpret_cast<sockaddr*>(&from),
                             &size)) > static_cast<ssize_t>(kHead)) {
      std::string name;
      size_t at = kHead;
      while (buffer[at] != 0) {
        const size_t length = static_cast<uint8_t>(buffer[at]);
        name.append(buffer + at + 1, length).append(".");
        at += length + 1;
      }
      const std::string question(buffer + kHead, at + 5 - kHead);
      const std::vector<uint16_t> ports = ports_[name];
      std::string out(buffer, 2);
      append16(out, ports.empty() ? 0x8183 : 0x8180);
      append16(out, 1);
      append16(out, ports.size());
      append16(out, 0);
      append16(out, 0);
      out += question;
      for (uint16_t port : ports) {
        constexpr std::string_view kHost("\x09localhost\x00", 11);
        out += std::string("\xc0\x0c\x00\x21\x00\x01\x00\x00\x00\x3c", 10);
        append16(out, 6 + kHost.size());
        append16(out, 0);
        append16(out, 0);
        append16(out, port);
        out += kHost;
      }
      ::sendto(socket_, out.data(), out.size(), 0, reinterpret_cast<sockaddr*>(&from), size);
    }
  }

  std::map<std::string, std::vector<uint16_t>> ports_;
  const int socket_;
  uint16_t port_ = 0;
  std::thread thread_;
};

class SrvTest : public testing::Test {
 protected:
  std::string find(const std::string& url, const std::string& suffix = "") {
    const auto found =
        cluster_by_srv({"example.test", suffix, "m1", {url}, server_.port()}, logger_);
    cluster_ = found.value_or("");
    return error_message(found);
  }
  NameServer server_{{{"_etcd-server._tcp.example.test.", {2001, 2002, 2003}},
                      {"_etcd-server-ssl._tcp.example.test.", {3001}},
                      {"_etcd-server-blue._tcp.example.test.", {4001}}}};
  tests::QuietLogger logger_;
  std::string cluster_;
};

TEST_F(SrvTest, AMemberFindsItselfByItsAddress) {
  EXPECT_EQ(find("http://127.0.0.1:2002"), "");
  EXPECT_EQ(cluster_,
            "0=https://localhost:3001,1=http://localhost:2001,m1=http://localhost:2002,"
            "2=http://localhost:2003");
  EXPECT_EQ(find("http://localhost:4001", "blue"), "");
  EXPECT_EQ(cluster_, "m1=http://localhost:4001");
}

TEST_F(SrvTest, WhoIsNotThereIsTold) {
  EXPECT_EQ(find("http://127.0.0.1:9"), "cannot find local etcd member \"m1\" in SRV records");
  EXPECT_THAT(find("http://127.0.0.1:9", "green"),
              HasSubstr("error querying DNS SRV records for _etcd-server-green lookup "
                        "_etcd-server-green._tcp.example.test: no such host"));
}

// A record without TLS for a member with TLS is not its own, nor anybody's.
TEST_F(SrvTest, TheSchemeHasToFit) {
  EXPECT_THAT(find("https://127.0.0.1:4001", "blue"),
              HasSubstr("bootstrap at http://localhost:4001 from DNS for etcd-server-blue has "
                        "scheme mismatch with expected peer https://127.0.0.1:4001"));
}

}  // namespace
}  // namespace keelson::discovery
