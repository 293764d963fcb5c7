// The gRPC client against our own server and broken ones. compat/migrate runs it against etcd.
#include "shim/client/connection.h"

#include <cstdlib>
#include <thread>

#include "shim/client/call_status.h"
#include "tests/shim/client/raw_calls.h"
#include "tests/shim/client/test_socket.h"
#include "tests/support/temp_folder.h"

namespace keelson::client {
namespace {

using Code = absl::StatusCode;
using std::chrono::milliseconds;
using transport::frame_bytes;

class ConnectionTest : public testing::Test {
 protected:
  ConnectionTest() { reopen(kTestTimeout); }
  void reopen(base::Duration timeout) {
    connection_ = Connection::open(loopback(server_->port()), timeout).value();
  }
  Connection::Rpc rpc(const std::string& method, const std::vector<std::string>& requests) {
    responses_.clear();
    return raw_rpc(*connection_, method, requests, [this](std::string response) {
      responses_.push_back(std::move(response));
      std::this_thread::sleep_for(pause_);
      return responses_.size() < wanted_;
    });
  }
  absl::Status call(const std::string& method, const std::vector<std::string>& requests) {
    return connection_->call_without_deadline(rpc(method, requests));
  }

  std::unique_ptr<transport::TestServer> server_ = transport::plain_server();
  std::unique_ptr<Connection> connection_;
  std::vector<std::string> responses_;
  size_t wanted_ = SIZE_MAX;
  milliseconds pause_{0};
};

TEST_F(ConnectionTest, RunsSequentialCalls) {
  for (int i = 0; i < 300; ++i) {
    ASSERT_OK(call("Echo", {std::to_string(i)}));
    ASSERT_THAT(responses_, testing::ElementsAre(std::to_string(i)));
  }
}

TEST_F(ConnectionTest, StreamsInBothDirections) {
  const std::vector<std::string> messages = {"a", "", std::string(300'000, 'b')};
  EXPECT_OK(call("Stream", messages));
  EXPECT_EQ(responses_, messages);
}

// This server stops reading while its responses are unread.
TEST_F(ConnectionTest, ReadsWhileItWrites) {
  EXPECT_OK(call("Pausing", std::vector<std::string>(500, std::string(64 << 10, 'r'))));
  EXPECT_EQ(responses_.size(), 500u);
}

TEST_F(ConnectionTest, ReturnsTheServersStatus) {
  EXPECT_EQ(call("Status", {"5 not there"}),
            absl::NotFoundError(loopback(server_->port()).address() +
                                ": not there (gRPC status NOT_FOUND)"));
  const std::string long_message(20'000, 'm');
  EXPECT_THAT(call("Status", {"2 " + long_message}), FailsWith(Code::kUnknown, long_message));
  EXPECT_OK(call("Echo", {"x"}));
  EXPECT_EQ(call("Nothing", {"x"}).code(), Code::kUnimplemented);
}

// It looked like a lost connection, so a live migration retried forever.
TEST_F(ConnectionTest, RejectsAnOversizedResponse) {
  EXPECT_THAT(call("Huge", {"65"}), FailsWith(Code::kResourceExhausted,
                                              "message larger than max (68157440 vs. 67108864)"));
  for (int i = 0; i < 20; ++i) ASSERT_OK(call("Echo", {"x"}));
  ASSERT_OK(call("Huge", {"64"}));
  EXPECT_EQ(responses_.at(0).size(), size_t{64} << 20);
}

// The error would have the message's size if gRPC had buffered all of it.
TEST_F(ConnectionTest, DoesNotBufferAHugeResponse) {
  EXPECT_THAT(call("Huge", {"1000"}),
              FailsWith(Code::kResourceExhausted, "message larger than max (67108864)"));
  EXPECT_OK(call("Huge", {"64"}));
}

// 512 MiB, far above the channel's memory quota: flow control must hold the server back.
TEST_F(ConnectionTest, ASlowReaderReceivesALongStream) {
  int count = 0;
  EXPECT_OK(connection_->call_without_deadline(
      raw_rpc(*connection_, "Flood", {"8192"}, [&](const std::string&) {
        if (++count % 16 == 0) std::this_thread::sleep_for(milliseconds(2));
        return true;
      })));
  EXPECT_EQ(count, 8192);
}

TEST_F(ConnectionTest, TheCallbackEndsAStream) {
  wanted_ = 2;
  EXPECT_OK(call("Flood", {"1000000"}));
  EXPECT_EQ(responses_.size(), 2u);
}

TEST_F(ConnectionTest, AnotherThreadCancelsACall) {
  std::thread other([&] {
    transport::Seen& seen = server_->seen();
    for (bool arrived = false; !arrived; std::this_thread::yield()) {
      std::lock_guard lock(seen.mutex);
      arrived = !seen.kept.empty();
    }
    connection_->shut();
  });
  EXPECT_THAT(call("Never", {"x"}), FailsWith(Code::kUnavailable, "cancelled by shutdown"));
  other.join();
  EXPECT_THAT(call("Echo", {"x"}), FailsWith(Code::kUnavailable, "cancelled by shutdown"));
}

TEST_F(ConnectionTest, SendsTheDeadlineOfAUnaryCall) {
  ASSERT_OK(connection_->call(rpc("Deadline", {"x"})));
  EXPECT_EQ(responses_.at(0), "yes");
  ASSERT_OK(call("Deadline", {"x"}));
  EXPECT_EQ(responses_.at(0), "no");
}

TEST_F(ConnectionTest, AStreamTimesOutOnlyWhenItStalls) {
  reopen(milliseconds(150));
  EXPECT_THAT(call("Never", {"x"}), FailsWith(Code::kDeadlineExceeded, "no response within 150ms"));
  reopen(milliseconds(2000));
  pause_ = milliseconds(800);
  EXPECT_OK(call("Stream", {"a", "b", "c", "d"}));
  EXPECT_EQ(responses_.size(), 4u);
}

TEST_F(ConnectionTest, FindsARestartedServerAtOnce) {
  const uint16_t port = server_->port();
  ASSERT_OK(call("Echo", {"x"}));
  server_ = std::make_unique<transport::TestServer>();
  for (int i = 0; i < 3; ++i) EXPECT_EQ(call("Echo", {"x"}).code(), Code::kUnavailable);
  ASSERT_EQ(server_->listen(false, {}, port), "");
  server_->start();
  EXPECT_OK(echo(loopback(port)));
}

TEST_F(ConnectionTest, IgnoresProxyVariables) {
  const TestSocket proxy;
  setenv("grpc_proxy", ("http://" + loopback(proxy.port()).address()).c_str(), 1);
  setenv("no_grpc_proxy", "none.invalid", 1);
  EXPECT_OK(echo(loopback(server_->port())));
  unsetenv("grpc_proxy");
  unsetenv("no_grpc_proxy");
}

TEST_F(ConnectionTest, AcceptsEtcdEndpointsButNoGrpcSchemes) {
  const std::string port = ":" + std::to_string(server_->port());
  for (const char* host : {"localhost", "http://127.0.0.1", "http://[::ffff:127.0.0.1]"})
    EXPECT_OK(echo(*parse_target(host + port + "/", {}))) << host;
  for (const char* bad : {"dns:///localhost:1", "htps://host:1", "unix:///run/etcd.sock"})
    EXPECT_THAT(parse_target(bad, {}).status(), FailsWith(Code::kInvalidArgument, "URL scheme"))
        << bad;
  for (const char* bad : {"", "host", "host:", ":1", "[]:1", "https://host", "http://host:1/v3"})
    EXPECT_EQ(error_message(parse_target(bad, {})), "the address is not host:port") << bad;
  EXPECT_EQ(error_message(parse_target("http://root:secret@host:1", {})),
            "the URL must not contain a user or a password");
}

TEST_F(ConnectionTest, RejectsATokenThatCannotBeSent) {
  Target target = loopback(server_->port());
  target.credentials.token = "secret\n";
  EXPECT_THAT(echo(target), FailsWith(Code::kInvalidArgument, "token is not printable ASCII"));
}

TEST(Connect, NamesARefusedConnectionAndATimeout) {
  const TestSocket server;
  Target target = loopback(server.port());
  EXPECT_EQ(echo(target), absl::UnavailableError("cannot connect to " + target.address() +
                                                 ": Connection refused"));
  server.listen();
  target.connect_timeout = milliseconds(200);
  EXPECT_THAT(echo(target, std::chrono::seconds(15)), FailsWith(Code::kUnavailable, "timed out"));
}

TEST(Connect, ToAUnixSocketWithAnyName) {
  transport::Listen listen;
  listen.unix_path = tests::TempFolders::make("client") + "/a,b %41?#.sock";
  Target target;
  target.unix_path = listen.unix_path;
  EXPECT_EQ(error_message(echo(target)),
            "cannot connect to " + listen.unix_path + ": No such file or directory");
  transport::TestServer server;
  ASSERT_EQ(server.listen(listen), "");
  server.start();
  EXPECT_OK(echo(target));
  target.unix_path = std::string(200, 'a');
  EXPECT_THAT(echo(target), FailsWith(Code::kUnavailable, "File name too long"));
}

// Calls a load balancer that has no backend and always sends `response`.
absl::Status call_proxy(const std::string& response) {
  const TestSocket proxy;
  proxy.listen();
  const bool http1 = response.starts_with("HTTP/1");
  std::thread thread([&] {
    proxy.serve(http1 ? "" : frame_bytes(NGHTTP2_SETTINGS, 0, 0, ""), http1 ? "PRI" : "hello",
                [&](int peer) { send(peer, response.data(), response.size(), MSG_NOSIGNAL); });
  });
  absl::Status status = echo(loopback(proxy.port()));
  thread.join();
  return status;
}

std::string over_http2(const std::string& status, const std::string& page) {
  const std::string head =
      transport::H2Client::encode({{":status", status}, {"content-type", "text/html"}});
  return transport::H2Client::head_frames(1, head, page.empty()) +
         (page.empty() ? "" : frame_bytes(NGHTTP2_DATA, NGHTTP2_FLAG_END_STREAM, 1, page));
}

// A load balancer's error page was taken for a broken gRPC message, and its status without a page
// for a permanent error, which ended a live migration.
TEST(Proxy, AnHttpStatusMapsToAGrpcCode) {
  for (const char* page : {"", "<html>no healthy upstream</html>"}) {
    SCOPED_TRACE(page);
    EXPECT_THAT(call_proxy(over_http2("503", page)),
                FailsWith(Code::kUnavailable, "HTTP 503 Service Unavailable"));
    EXPECT_THAT(call_proxy(over_http2("502", page)),
                FailsWith(Code::kUnavailable, "HTTP 502 Bad Gateway"));
    EXPECT_THAT(call_proxy(over_http2("403", page)),
                FailsWith(Code::kPermissionDenied, "HTTP 403 Forbidden"));
  }
  EXPECT_THAT(call_proxy(over_http2("200", "")), FailsWith(Code::kUnknown, "not a gRPC response"));
  // gRPC cannot tell this from a message that was cut off.
  EXPECT_THAT(call_proxy(over_http2("200", "<html></html>")),
              FailsWith(Code::kUnavailable, "not a gRPC response"));
}

TEST(Proxy, AnHttp1ResponseIsNamed) {
  EXPECT_THAT(call_proxy("HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n"),
              FailsWith(Code::kUnavailable, "received an HTTP/1 response"));
}

TEST(Proxy, AResetStreamIsTransient) {
  for (const auto code : {NGHTTP2_NO_ERROR, NGHTTP2_INTERNAL_ERROR, NGHTTP2_CANCEL}) {
    const std::string payload = std::string(3, '\0') + static_cast<char>(code);
    EXPECT_THAT(call_proxy(frame_bytes(NGHTTP2_RST_STREAM, 0, 1, payload)),
                FailsWith(Code::kUnavailable, "the call was reset"));
  }
}

TEST(EtcdErrorTest, MatchesTheAuthErrorsOfEtcd35Too) {
  for (const std::string prefix : {"etcdserver: ", "auth: "}) {
    const absl::Status status = absl::UnknownError("host:2379: " + prefix + "invalid auth token");
    EXPECT_TRUE(is_etcd_error(status, {model::Error::kInvalidAuthToken}));
    EXPECT_FALSE(is_etcd_error(status, {model::Error::kUserEmpty}));
  }
}

}  // namespace
}  // namespace keelson::client
