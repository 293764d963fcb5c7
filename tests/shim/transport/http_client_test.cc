// Requests to other servers from the io loops: to our own, to Python's, and to one that breaks the
// rules.
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "tests/shim/transport/certificates.h"
#include "tests/shim/transport/test_server.h"
#include "tests/support/eventually.h"
#include "tests/support/silent_port.h"

namespace keelson::transport {
namespace {

using std::chrono::milliseconds;

constexpr size_t kMiB = 1 << 20;

enum class Then {
  kWaits,   // until the client has closed
  kLeaves,  // with what the client still says unread
  kStays,   // and says no more
};

// Says the same to everybody who has sent the head of a request.
class Parrot {
 public:
  explicit Parrot(std::string says, Then then = Then::kWaits)
      : says_(std::move(says)), thread_([this, then] { run(then); }) {}
  ~Parrot() {
    shutdown(at_.fd(), SHUT_RDWR);
    thread_.join();
  }
  uint16_t port() const { return at_.port(); }
  // Waits for `count` connections to be closed; with kWaits the client closes them first.
  bool await_closed(int count) const {
    return tests::eventually([&] { return closed_ >= count; }, std::chrono::seconds(10));
  }

 private:
  void run(Then then) {
    std::vector<int> held;
    int client;
    while ((client = accept(at_.fd(), nullptr, nullptr)) >= 0) {
      char buffer[4096];
      std::string heard;
      ssize_t n;
      while (heard.find("\r\n\r\n") == std::string::npos &&
             (n = recv(client, buffer, sizeof buffer, 0)) > 0)
        heard.append(buffer, static_cast<size_t>(n));
      for (std::string_view rest = says_; !rest.empty(); rest.remove_prefix(static_cast<size_t>(n)))
        if ((n = send(client, rest.data(), rest.size(), MSG_NOSIGNAL)) <= 0) break;
      if (then == Then::kWaits) {
        shutdown(client, SHUT_WR);
        while (recv(client, buffer, sizeof buffer, 0) > 0) continue;
      }
      if (then == Then::kStays) {
        held.push_back(client);
      } else {
        close(client);
        ++closed_;
      }
    }
    for (int fd : held) close(fd);
  }

  const std::string says_;
  const tests::SilentPort at_;
  std::atomic<int> closed_{0};
  std::thread thread_;
};

class HttpClientTest : public testing::Test {
 protected:
  HttpClientTest() : server_(plain_server()), client_(make_client(*server_)) {}

  static std::unique_ptr<base::HttpClient> make_client(TestServer& server,
                                                       const HttpClientOptions& options = {}) {
    std::string error;
    std::unique_ptr<base::HttpClient> made = server.server().http_client(options, error);
    EXPECT_EQ(error, "");
    return made;
  }
  base::HttpResult get(uint16_t port, const std::string& path = "/") {
    return ask(*client_, ask_for(port, "GET", path));
  }
  std::string error_of(const std::string& answer) {
    Parrot parrot(answer);
    return get(parrot.port()).error;
  }

  const std::unique_ptr<TestServer> server_;
  std::unique_ptr<base::HttpClient> client_;  // in the loops of the server itself
};

TEST_F(HttpClientTest, SmallRequestsShareAConnection) {
  std::string peer;
  for (int i = 0; i < 200; ++i) {
    const std::string number = std::to_string(i);
    const base::HttpResult got =
        ask(*client_, ask_for(server_->port(), "POST", "/" + number, "b" + number));
    ASSERT_EQ(got.error, "");
    ASSERT_EQ(got.response.status, 200);
    ASSERT_EQ(got.response.body, "POST /" + number + "? b" + number);
  }
  for (int i = 0; i < 20; ++i) {
    base::HttpAsk ask = ask_for(server_->port(), "GET", "/stream/open");
    const auto end = open(*client_, std::move(ask));
    server_->streams().end(static_cast<size_t>(i))->sender->finish();
    ASSERT_TRUE(end->wait_end());
    ASSERT_EQ(end->error, "");
    const std::string now = end->head.headers.at(0).second;
    if (!peer.empty()) {
      ASSERT_EQ(now, peer) << "another connection";
    }
    peer = now;
  }
}

TEST_F(HttpClientTest, ConnectsFromTheLocalAddress) {
  client_ = make_client(*server_, {.tls = {}, .local_address = "127.0.0.2"});
  const auto end = open(*client_, ask_for(server_->port(), "GET", "/stream/open"));
  server_->streams().end(0)->sender->finish();
  ASSERT_TRUE(end->wait_end());
  EXPECT_TRUE(end->head.headers.at(0).second.starts_with("127.0.0.2:"));
}

TEST_F(HttpClientTest, TheHeadIsAsAsked) {
  base::HttpAsk ask = ask_for(server_->port(), "GET", "/host");
  ask.request.query = "a=b";
  EXPECT_EQ(transport::ask(*client_, ask).response.body,
            "GET /host?a=b 127.0.0.1:" + std::to_string(server_->port()));
  ask.request.headers = {{"host", "elsewhere"}};
  EXPECT_EQ(transport::ask(*client_, ask).response.body, "GET /host?a=b elsewhere");
  ask.request.path = "/a b";
  EXPECT_EQ(transport::ask(*client_, ask).error, "malformed request line");
  EXPECT_EQ(get(server_->port(), "/large").error, "the response is larger than 1048576 bytes");
}

TEST_F(HttpClientTest, BothDirectionsAtOnce) {
  base::HttpAsk ask = ask_for(server_->port(), "POST", "/stream/echo");
  ask.streamed = true;
  const auto end = open(*client_, std::move(ask));
  std::string said;
  for (const std::string word : {"one", "two", "three"}) {
    said += word;
    end->sender->send(base::Payload(word));
    ASSERT_TRUE(end->wait([&] { return end->body == said; })) << word;
  }
  EXPECT_TRUE(end->has_head);
  EXPECT_FALSE(end->whole);
  // Others are answered meanwhile.
  EXPECT_EQ(get(server_->port()).response.body, "GET /? ");
  end->sender->finish();
  EXPECT_TRUE(end->wait_end());
  EXPECT_TRUE(end->whole);
  EXPECT_EQ(end->error, "");
}

TEST_F(HttpClientTest, BothEndsInOneLoop) {
  ServerOptions options;
  options.io_threads = 1;
  auto server = plain_server(options);
  auto client = make_client(*server);
  base::HttpAsk ask = ask_for(server->port(), "POST", "/stream/echo");
  ask.streamed = true;
  const auto end = open(*client, std::move(ask));
  std::string all;
  for (int i = 0; i < 100; ++i) {
    const std::string piece(100'000 + static_cast<size_t>(i), static_cast<char>('a' + i % 26));
    all += piece;
    end->sender->send(base::Payload(piece));
  }
  end->sender->finish();
  ASSERT_TRUE(end->wait_end());
  EXPECT_EQ(end->error, "");
  EXPECT_TRUE(end->body == all);
  client.reset();
}

// A snapshot for a receiver that writes more slowly than we read.
TEST_F(HttpClientTest, ASlowReceiverHoldsTheSenderBack) {
  server_->streams().pauses = true;
  base::HttpAsk ask = ask_for(server_->port(), "POST", "/stream/sink");
  ask.streamed = true;
  const auto end = open(*client_, std::move(ask));
  const std::string piece(64 << 10, 's');
  size_t sent = 0;
  int writable = 0;
  // Until the I/O loops run without taking anything from the queue.
  do {
    while (end->sender->queued_bytes() < kMiB) {
      end->sender->send(base::Payload(piece));
      sent += piece.size();
    }
    server_->run_io_loops(10);
    end->wait([&] { return writable = end->writable, true; });
  } while (end->sender->queued_bytes() < kMiB && sent < 20 * kMiB);
  EXPECT_LT(sent, 20 * kMiB) << "more than sockets hold";
  EXPECT_LE(end->sender->queued_bytes(), 2 * kMiB);
  server_->streams().end()->pause(false);
  EXPECT_TRUE(end->wait([&] { return end->writable > writable; }));
  end->sender->finish();
  EXPECT_TRUE(end->wait_end());
  EXPECT_EQ(end->body, std::to_string(sent));
}

TEST_F(HttpClientTest, APausedClientHoldsTheServerBack) {
  auto end = std::make_shared<End>();
  end->keeps = false;
  end->pause(true);
  base::HttpAsk ask = ask_for(server_->port(), "GET", "/stream/flood");
  ask.request.query = "1600";
  client_->open(std::move(ask), [&](std::shared_ptr<base::HttpSender> sender) {
    return end->receiver(std::move(sender));
  });
  ASSERT_TRUE(end->wait([&] { return end->has_head; }));
  server_->run_io_loops();
  EXPECT_LT(end->bytes(), kMiB);
  EXPECT_GE(server_->streams().end()->sender->queued_bytes(), 64u << 10);
  end->pause(false);
  EXPECT_TRUE(end->wait_end());
  EXPECT_EQ(end->error, "");
  EXPECT_EQ(end->bytes(), 100 * kMiB);
  EXPECT_LT(end->largest, kMiB);
}

TEST_F(HttpClientTest, AnswersOfEveryShape) {
  const std::pair<std::string, std::string> answers[] = {
      {"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nbody", "body"},
      {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2;x\r\nbo\r\n2\r\ndy\r\n0\r\nA: "
       "b\r\n\r\n",
       "body"},
      {"HTTP/1.1 200 OK\r\n\r\nbody", "body"},
      {"HTTP/1.0 200 OK\r\n\r\nbody", "body"},
      {"HTTP/1.1 200\r\nContent-Length: 4\r\n\r\nbody", "body"},
      {"HTTP/1.1 204 No Content\r\n\r\n", ""},
      {"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nbody", "body"},
  };
  for (const auto& [answer, body] : answers) {
    Parrot parrot(answer);
    const base::HttpResult got = get(parrot.port());
    EXPECT_EQ(got.error, "") << answer;
    EXPECT_EQ(got.response.body, body) << answer;
  }
  // Redirections are answers like others.
  Parrot elsewhere(
      "HTTP/1.1 307 Temporary Redirect\r\nLocation: http://x/\r\n"
      "Content-Length: 0\r\n\r\n");
  EXPECT_EQ(get(elsewhere.port()).response.status, 307);
}

// The rest of the request fails to be written, which hid the answer.
TEST_F(HttpClientTest, ARefusalInTheMiddleOfARequestIsRead) {
  Parrot parrot("HTTP/1.1 410 Gone\r\nContent-Length: 4\r\n\r\ngone", Then::kLeaves);
  for (int i = 0; i < 20; ++i) {
    const base::HttpResult got =
        ask(*client_, ask_for(parrot.port(), "POST", "/", std::string(8 * kMiB, 'r')));
    EXPECT_EQ(got.error, "");
    EXPECT_EQ(got.response.status, 410);
  }
}

TEST_F(HttpClientTest, HalfAnAnswerIsAnError) {
  for (const std::string answer : {
           "",
           "HTTP/1.1 200 OK\r\nContent-Le",
           "HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nhalf",
           "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n",
           "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n8\r\nhalf",
           "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n",
           "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n0\r\n",
       })
    EXPECT_EQ(error_of(answer), "unexpected EOF") << answer;
}

TEST_F(HttpClientTest, MalformedAnswersAreErrors) {
  for (const std::string answer : {
           "HTTP/2.0 200 OK\r\n\r\n",
           "SSH-2.0-OpenSSH\r\n\r\n",
           "HTTP/1.1 20 OK\r\n\r\n",
           "HTTP/1.1 2000 OK\r\n\r\n",
           "HTTP/1.1 099 OK\r\n\r\n",
           "HTTP/1.1 200 OK\r\nA : b\r\n\r\n",
           "HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n",
           "HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nab",
           "HTTP/1.1 200 OK\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
           "HTTP/1.1 200 OK\r\nTransfer-Encoding: gzip\r\n\r\n",
           "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabcd\r\n0\r\n\r\n",
           "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nx\r\n",
           "HTTP/1.1 101 Switching Protocols\r\n\r\n",
       })
    EXPECT_TRUE(error_of(answer).starts_with("malformed HTTP response: ")) << answer;
  std::string interim;
  for (int i = 0; i < 100; ++i) interim += "HTTP/1.1 103 Early Hints\r\n\r\n";
  EXPECT_EQ(error_of(interim), "malformed HTTP response: unexpected status 103");
}

TEST_F(HttpClientTest, AHeadThatNeverEnds) {
  EXPECT_EQ(error_of("HTTP/1.1 200 OK\r\nA: " + std::string(4 * kMiB, 'a')),
            "malformed HTTP response: headers too large");
}

TEST_F(HttpClientTest, PatienceEnds) {
  Parrot parrot("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nsome\r\n", Then::kStays);
  base::HttpAsk ask = ask_for(parrot.port(), "GET", "/");
  ask.patience.read = milliseconds(500);
  const auto end = open(*client_, ask);
  EXPECT_TRUE(end->wait_end());
  EXPECT_EQ(end->error, "read timed out");
  EXPECT_EQ(end->body, "some");
  EXPECT_FALSE(end->whole);

  // Nobody takes it from the kernel.
  tests::SilentPort silent;
  const auto port = static_cast<uint16_t>(std::stoi(silent.address().substr(10)));
  ask = ask_for(port, "POST", "/", std::string(64 * kMiB, 'p'));
  ask.patience.write = milliseconds(50);
  EXPECT_EQ(transport::ask(*client_, ask).error, "write timed out");
  // Nor answers a handshake.
  ask = ask_for(port, "GET", "/");
  ask.target.tls = true;
  ask.connect_within = milliseconds(50);
  EXPECT_EQ(transport::ask(*client_, ask).error,
            "cannot connect to " + silent.address() + ": connection timed out");
}

TEST_F(HttpClientTest, NobodyThere) {
  uint16_t port = 0;
  {
    Parrot gone("");
    port = gone.port();
  }
  EXPECT_EQ(get(port).error,
            "cannot connect to 127.0.0.1:" + std::to_string(port) + ": Connection refused");
  base::HttpAsk ask = ask_for(1, "GET", "/");
  ask.target.host = "no-such-host.invalid";
  EXPECT_TRUE(transport::ask(*client_, ask)
                  .error.starts_with("cannot connect to no-such-host.invalid:1: "));
  // A name with addresses of which one may not answer.
  ask.target = {"localhost", server_->port(), false};
  EXPECT_EQ(transport::ask(*client_, ask).response.body, "GET /? ");
}

TEST_F(HttpClientTest, Cancelling) {
  const auto end = open(*client_, ask_for(server_->port(), "GET", "/stream/open"));
  EXPECT_TRUE(end->wait([&] { return end->has_head; }));
  end->sender->cancel();
  EXPECT_TRUE(end->wait_end());
  EXPECT_EQ(end->error, "cancelled");
  EXPECT_TRUE(server_->streams().end()->wait_end()) << "the other side knows";
  // Before there is a connection.
  auto early = std::make_shared<End>();
  client_->open(ask_for(server_->port(), "GET", "/stream/open"),
                [&](std::shared_ptr<base::HttpSender> sender) {
                  sender->cancel();
                  return early->receiver(std::move(sender));
                });
  EXPECT_TRUE(early->wait_end());
  EXPECT_EQ(early->error, "cancelled");
}

// The other side closed a connection that was kept: the next request takes a new one.
TEST_F(HttpClientTest, KeptConnectionsThatCloseAreForgotten) {
  Parrot parrot("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
  for (int i = 0; i < 5; ++i) {
    EXPECT_EQ(get(parrot.port()).response.body, "ok");
    ASSERT_TRUE(parrot.await_closed(i + 1));
  }
}

TEST_F(HttpClientTest, EveryExchangeEndsWithItsServer) {
  const auto open_one = open(*client_, ask_for(server_->port(), "GET", "/stream/open"));
  EXPECT_TRUE(open_one->wait([&] { return open_one->has_head; }));
  server_->server().drain(milliseconds(50));
  EXPECT_TRUE(open_one->wait_end());
  EXPECT_NE(open_one->error, "");
  EXPECT_EQ(get(server_->port()).error, "the local server is shutting down");
}

class HttpClientTlsTest : public HttpClientTest {
 protected:
  HttpClientTlsTest()
      : ca_(folder_.path(), "ca", {"ca", {}, true}),
        cert_(folder_.path(), "server", {"server", {"localhost", "peer.example"}}, &ca_),
        mine_(folder_.path(), "client", {"member-1", {}}, &ca_) {
    TlsOptions tls;
    tls.cert_file = cert_.cert_file;
    tls.key_file = cert_.key_file;
    tls.trusted_ca_file = ca_.cert_file;
    tls.client_cert_auth = true;
    EXPECT_EQ(peer_.listen(true, tls), "");
    peer_.start();
  }
  base::HttpResult ask_peer(const ClientTls& tls, const std::string& host = "localhost") {
    const auto client = make_client(*server_, {tls});
    base::HttpAsk ask = ask_for(peer_.port(), "POST", "/secret", "body");
    ask.target.tls = true;
    ask.target.host = host;
    return transport::ask(*client, ask);
  }

  ScratchFolder folder_;
  Certificate ca_, cert_, mine_;
  TestServer peer_;
};

TEST_F(HttpClientTlsTest, BothSidesProveWhoTheyAre) {
  ClientTls tls{ca_.cert_file, mine_.cert_file, mine_.key_file};
  EXPECT_EQ(ask_peer(tls).response.body, "POST /secret? body");
  const auto refused = [&](const base::HttpResult& result, const std::string& why) {
    EXPECT_NE(result.error.find(why), std::string::npos) << result.error;
  };
  refused(ask_peer(tls, "127.0.0.1"), "IP address mismatch");
  tls.server_name = "peer.example";
  EXPECT_EQ(ask_peer(tls, "127.0.0.1").error, "");
  tls.server_name = "other.example";
  refused(ask_peer(tls), "hostname mismatch");
  refused(ask_peer({mine_.cert_file, mine_.cert_file, mine_.key_file}), "certificate");
  refused(ask_peer({ca_.cert_file}), "remote error: tls: certificate required");
  ClientTls trusting{"", mine_.cert_file, mine_.key_file};
  trusting.verify = false;
  EXPECT_EQ(ask_peer(trusting, "127.0.0.1").error, "");
  tls.server_name.clear();
  tls.allowed_common_names = {"other", "server"};
  EXPECT_EQ(ask_peer(tls).error, "");
  tls.allowed_common_names = {"peer.example"};
  refused(ask_peer(tls), "none of the allowed common names or host names");
  tls.allowed_common_names.clear();
  tls.allowed_hostnames = {"peer.example"};
  EXPECT_EQ(ask_peer(tls).error, "");
  tls.allowed_hostnames = {"server"};
  refused(ask_peer(tls), "none of the allowed common names or host names");
  std::string error;
  EXPECT_EQ(server_->server().http_client({{"/no/such/file"}}, error), nullptr);
  EXPECT_TRUE(error.starts_with("cannot read /no/such/file: ")) << error;
}

}  // namespace
}  // namespace keelson::transport
