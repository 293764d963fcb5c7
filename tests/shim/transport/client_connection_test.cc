// The client of the command line's tools against our own server; compat/migrate has it against
// etcd.
#include "shim/transport/client/client_connection.h"

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <thread>
#include <vector>

#include "tests/shim/transport/certificates.h"
#include "tests/shim/transport/test_server.h"
#include "tests/support/temp_folder.h"

namespace keelson::transport {
namespace {

class ClientConnectionTest : public testing::Test {
 protected:
  ClientConnectionTest() : server_(plain_server()) {
    ClientTarget target;
    target.host = "127.0.0.1";
    target.port = std::to_string(server_->port());
    EXPECT_EQ(ClientConnection::open(target, std::chrono::seconds(20), connection_), "");
  }

  CallEnd call(const std::string& method, const std::vector<std::string>& requests) {
    answers_.clear();
    return connection_->call("/test.Test/" + method, requests, [&](std::string_view message) {
      answers_.emplace_back(message);
      return answers_.size() < most_;
    });
  }

  std::unique_ptr<TestServer> server_;
  std::unique_ptr<ClientConnection> connection_;
  std::vector<std::string> answers_;
  size_t most_ = SIZE_MAX;
};

TEST_F(ClientConnectionTest, OneCallAfterTheOther) {
  for (int i = 0; i < 300; ++i) {
    ASSERT_TRUE(call("Echo", {std::to_string(i)}).ok());
    ASSERT_EQ(answers_, (std::vector<std::string>{std::to_string(i)}));
  }
}

TEST_F(ClientConnectionTest, ManyRequestsAndAnswersOfACall) {
  EXPECT_TRUE(call("Stream", {"a", "", std::string(300'000, 'b')}).ok());
  EXPECT_EQ(answers_, (std::vector<std::string>{"a", "", std::string(300'000, 'b')}));
}

TEST_F(ClientConnectionTest, AStatusIsAnAnswer) {
  const CallEnd end = call("Status", {"5 not there"});
  EXPECT_TRUE(end.answered);
  EXPECT_EQ(end.code, 5);
  EXPECT_NE(end.text.find("it answered: not there (code 5)"), std::string::npos) << end.text;
  EXPECT_TRUE(call("Echo", {"x"}).ok()) << "the connection goes on";
  EXPECT_EQ(call("Nothing", {"x"}).code, 12);
}

// It was told like a connection that broke off, so that a live migration asked again for ever.
TEST_F(ClientConnectionTest, AnAnswerThatIsTooLargeIsRefusedByItsSize) {
  const CallEnd end = call("Huge", {"65"});
  EXPECT_TRUE(end.answered);
  EXPECT_EQ(end.code, 8);
  EXPECT_NE(end.text.find("message larger than max (68157440 vs. 67108864)"), std::string::npos)
      << end.text;
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(call("Echo", {"x"}).ok()) << "the connection goes on";
  ASSERT_TRUE(call("Huge", {"64"}).ok());
  EXPECT_EQ(answers_.at(0).size(), size_t{64} << 20);
}

TEST_F(ClientConnectionTest, WhoeverHasEnoughGivesTheCallUp) {
  most_ = 2;
  const CallEnd end = call("Stream", {"a", "b", "c"});
  EXPECT_FALSE(end.answered);
  EXPECT_EQ(answers_.size(), 2u);
}

TEST_F(ClientConnectionTest, AnotherThreadEndsACall) {
  std::thread other([&] {
    Seen& seen = server_->seen();
    for (bool arrived = false; !arrived; std::this_thread::yield()) {
      std::lock_guard lock(seen.mutex);
      arrived = !seen.kept.empty();
    }
    connection_->shut();
  });
  const CallEnd end = call("Never", {"x"});
  other.join();
  EXPECT_FALSE(end.answered);
  EXPECT_NE(end.text.find("the connection broke off"), std::string::npos) << end.text;
  EXPECT_FALSE(call("Echo", {"x"}).answered);
}

TEST_F(ClientConnectionTest, ACallWithALimitIsGivenUpThen) {
  const os::SystemClock clock;
  const CallLimit limit{&clock, std::chrono::milliseconds(150)};
  const std::string request = "x";
  std::string answer;
  const auto take = [&](std::string_view message) {
    answer = message;
    return true;
  };
  EXPECT_TRUE(connection_->call("/test.Test/Deadline", {&request, 1}, take, limit).ok());
  EXPECT_EQ(answer, "yes") << "the server knows of it";
  EXPECT_TRUE(connection_->call("/test.Test/Deadline", {&request, 1}, take).ok());
  EXPECT_EQ(answer, "no");
  EXPECT_FALSE(connection_->call("/test.Test/Never", {&request, 1}, take, limit).ok());
}

TEST(ClientOfAUnixSocket, CallsByItsPath) {
  Listen listen;
  listen.unix_path = tests::TempFolders::make("client") + "/server.sock";
  ClientTarget target;
  target.unix_path = listen.unix_path;
  std::unique_ptr<ClientConnection> connection;
  EXPECT_EQ(ClientConnection::open(target, std::chrono::seconds(20), connection),
            "cannot connect to " + listen.unix_path + ": No such file or directory");
  TestServer server;
  ASSERT_EQ(server.listen(listen), "");
  server.start();
  ASSERT_EQ(ClientConnection::open(target, std::chrono::seconds(20), connection), "");
  const std::string request = "hello";
  std::string answer;
  EXPECT_TRUE(connection
                  ->call("/test.Test/Echo", {&request, 1},
                         [&](std::string_view message) {
                           answer = message;
                           return true;
                         })
                  .ok());
  EXPECT_EQ(answer, "hello");
  target.unix_path = std::string(200, 'a');
  EXPECT_NE(ClientConnection::open(target, std::chrono::seconds(20), connection), "");
}

TEST(ClientOfAUnixSocket, FindsAnAbstractOneAndLeavesItWhenItIsSilent) {
  ClientTarget target;
  target.unix_path = "@keelson-client-test-" + std::to_string(getpid());
  std::unique_ptr<ClientConnection> connection;
  EXPECT_NE(ClientConnection::open(target, std::chrono::seconds(20), connection), "");
  sockaddr_un at{};
  at.sun_family = AF_UNIX;
  target.unix_path.copy(at.sun_path + 1, sizeof at.sun_path - 1, 1);
  const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const size_t size = offsetof(sockaddr_un, sun_path) + target.unix_path.size();
  ASSERT_EQ(bind(fd, reinterpret_cast<sockaddr*>(&at), static_cast<socklen_t>(size)), 0);
  ASSERT_EQ(listen(fd, 1), 0);
  ASSERT_EQ(ClientConnection::open(target, std::chrono::seconds(20), connection), "");
  const os::SystemClock clock;
  const CallLimit limit{&clock, std::chrono::milliseconds(150)};
  const base::MonotonicTime begun = clock.now();
  const CallEnd end = connection->call("/test.Test/Echo", {}, nullptr, limit);
  EXPECT_FALSE(end.answered);
  EXPECT_EQ(end.text, target.unix_path + ": it did not answer in time");
  EXPECT_GE(clock.now() - begun, limit.within);
  EXPECT_LT(clock.now() - begun, std::chrono::seconds(10)) << "the connection's patience is 20 s";
  close(fd);
}

// Says one thing to whoever connects and asks, as a load balancer without a server does.
class FrontEnd {
 public:
  explicit FrontEnd(std::string answer) : answer_(std::move(answer)) {
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof at;
    EXPECT_EQ(bind(fd_, reinterpret_cast<sockaddr*>(&at), size), 0);
    EXPECT_EQ(listen(fd_, 1), 0);
    getsockname(fd_, reinterpret_cast<sockaddr*>(&at), &size);
    port_ = ntohs(at.sin_port);
    thread_ = std::thread([this] { serve(); });
  }
  ~FrontEnd() {
    thread_.join();
    close(fd_);
  }

  CallEnd ask() const {
    ClientTarget target;
    target.host = "127.0.0.1";
    target.port = std::to_string(port_);
    std::unique_ptr<ClientConnection> connection;
    EXPECT_EQ(ClientConnection::open(target, std::chrono::seconds(20), connection), "");
    const std::string request;
    return connection->call("/test.Test/Echo", {&request, 1},
                            [](std::string_view) { return true; });
  }

 private:
  void serve() const {
    const int client = accept(fd_, nullptr, nullptr);
    char buffer[4096];
    EXPECT_GT(recv(client, buffer, sizeof buffer, 0), 0);
    EXPECT_GT(send(client, answer_.data(), answer_.size(), MSG_NOSIGNAL), 0);
    while (recv(client, buffer, sizeof buffer, 0) > 0) {
    }
    close(client);
  }

  const int fd_ = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const std::string answer_;
  uint16_t port_ = 0;
  std::thread thread_;
};

std::string over_http2(const std::string& status, const std::string& page) {
  const H2Client::Headers head = {{":status", status}, {"content-type", "text/html"}};
  const uint8_t last = page.empty() ? NGHTTP2_FLAG_END_STREAM : 0;
  const std::string answer =
      frame_bytes(NGHTTP2_SETTINGS, 0, 0, "") +
      frame_bytes(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS | last, 1, H2Client::encode(head));
  return page.empty() ? answer
                      : answer + frame_bytes(NGHTTP2_DATA, NGHTTP2_FLAG_END_STREAM, 1, page);
}

// The page of a load balancer was taken for a broken gRPC message, and its status, without a page,
// for a refusal that ended a live migration.
TEST(ClientOfAFrontEnd, AnHttpStatusHasTheCodeThatGrpcGivesIt) {
  const struct {
    const char* status;
    int code;
    const char* shown;
  } cases[] = {{"503", 14, "503 Service Unavailable"},
               {"502", 14, "502 Bad Gateway"},
               {"403", 7, "403 Forbidden"},
               {"200", 2, "200 OK"}};
  for (const auto& [status, code, shown] : cases)
    for (const char* page : {"", "<html>no healthy upstream</html>"}) {
      const CallEnd end = FrontEnd(over_http2(status, page)).ask();
      EXPECT_TRUE(end.answered) << end.text;
      EXPECT_EQ(end.code, code) << status;
      EXPECT_TRUE(end.text.ends_with(std::string("answered with the HTTP status ") + shown))
          << end.text;
    }
}

TEST(ClientOfAFrontEnd, AnAnswerInHttp1IsNamed) {
  const CallEnd end =
      FrontEnd("HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n").ask();
  EXPECT_FALSE(end.answered) << "the connection is of no more use";
  EXPECT_TRUE(end.text.ends_with("answered with the HTTP status 503 Service Unavailable"))
      << end.text;
}

// Why the connection to a server with this certificate fails, by what is trusted.
std::string trusting(const Certificate& authority, const Certificate& certificate) {
  TlsOptions options;
  options.cert_file = certificate.cert_file;
  options.key_file = certificate.key_file;
  TestServer server;
  EXPECT_EQ(server.listen(true, options), "");
  server.start();
  ClientTarget target;
  target.host = "localhost";
  target.port = std::to_string(server.port());
  target.tls = true;
  target.ca_file = authority.cert_file;
  std::unique_ptr<ClientConnection> connection;
  return ClientConnection::open(target, std::chrono::seconds(20), connection);
}

// etcdctl takes any certificate of --cacert for a root.
TEST(ClientTrust, AnIntermediateAuthorityAloneIsEnough) {
  const ScratchFolder folder;
  const auto& path = folder.path();
  const Certificate root(path, "root", {"root", {}, true});
  const Certificate middle(path, "middle", {"middle", {}, true, 2}, &root);
  const Certificate other(path, "other", {"other", {}, true, 3}, &root);
  const Certificate server(path, "server", {"server", {"localhost"}, false, 4}, &middle);
  EXPECT_EQ(trusting(middle, server), "");
  EXPECT_NE(trusting(other, server), "");
  EXPECT_NE(trusting(root, server), "") << "the server does not send the one between";
  EXPECT_EQ(trusting(server, server), "");
  const Certificate elsewhere(path, "elsewhere", {"server", {"a.example"}, false, 5}, &middle);
  EXPECT_NE(trusting(middle, elsewhere), "");
}

TEST(ClientTrust, ACertificateMustBeForServers) {
  const ScratchFolder folder;
  const Certificate root(folder.path(), "root", {"root", {}, true});
  const std::pair<const char*, bool> cases[] = {
      {"", true}, {"serverAuth", true}, {"anyExtendedKeyUsage", true}, {"clientAuth", false}};
  for (const auto& [uses, trusted] : cases) {
    const CertificateSpec spec = {"server", {"localhost"}, false, 2, {}, "", uses};
    const Certificate server(folder.path(), "server", spec, &root);
    EXPECT_EQ(trusting(root, server).empty(), trusted) << uses;
  }
}

}  // namespace
}  // namespace keelson::transport
