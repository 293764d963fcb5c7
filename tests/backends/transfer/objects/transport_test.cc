// The libcurl transport against a socket on loopback that the test answers by hand.
#include <atomic>
#include <future>

#include "backends/transfer/objects/curl_transport.h"
#include "tests/backends/transfer/objects/contract.h"
#include "tests/support/manual_clock.h"
#include "tests/support/silent_port.h"

namespace keelson::objects {
namespace {

using namespace std::chrono_literals;

struct CountingClock final : base::Clock {
  explicit CountingClock(const base::Clock& inner) : clock(inner) {}
  base::MonotonicTime now() const override { return ++reads, clock.now(); }
  base::WallTime wall() const override { return clock.wall(); }
  const base::Clock& clock;
  mutable std::atomic<int> reads{0};
};

class Curl : public testing::Test {
 protected:
  using Pending = std::future<absl::StatusOr<HttpResponse>>;

  Curl() {
    request_.method = "GET";
    request_.url = "http://" + port_.address() + "/a";
  }
  ~Curl() override { close(connection_); }

  Pending start() {
    return std::async(std::launch::async, [this] { return transport_->send(request_); });
  }

  // Reads a request up to `end`, on the first connection.
  std::string receive(const std::string& end = "\r\n\r\n") {
    if (connection_ < 0) connection_ = accept(port_.fd(), nullptr, nullptr);
    std::string text;
    for (char c = 0; !text.ends_with(end) && read(connection_, &c, 1) == 1;) text += c;
    return text;
  }

  void respond(const std::string& bytes) {
    send(connection_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
  }

  tests::SilentPort port_;
  int connection_ = -1;
  tests::ManualClock clock_;
  CountingClock counting_{clock_};
  std::unique_ptr<HttpTransport> transport_ = make_curl_transport({}, counting_);
  HttpRequest request_;
};

TEST_F(Curl, ReusesItsConnectionAndCarriesNothingOver) {
  request_.method = "PUT";
  request_.body = "content";
  request_.headers["x-first"] = "1";
  Pending put = start();
  EXPECT_THAT(receive("content"), testing::ContainsRegex("^PUT /a .*x-first: 1.*Length: 7"));
  respond(
      "HTTP/1.1 100 Continue\r\nX-Early: 1\r\n\r\n"
      "HTTP/1.1 200 OK\r\nETag:  \"e\"\r\nContent-Length: 0\r\n\r\n");
  EXPECT_EQ(put.get().value().headers, (Headers{{"content-length", "0"}, {"etag", "\"e\""}}));

  request_ = {"HEAD", request_.url, {}, "", nullptr, {}};
  Pending head = start();
  EXPECT_THAT(receive(), testing::AllOf(testing::StartsWith("HEAD /a"),
                                        testing::Not(testing::ContainsRegex("x-first|Length"))));
  respond("HTTP/1.1 200 OK\r\nContent-Length: 7\r\n\r\n");
  EXPECT_EQ(head.get().value().header("content-length"), "7");
}

TEST_F(Curl, ATruncatedBodyIsTransient) {
  Pending get = start();
  receive();
  respond("HTTP/1.1 200 OK\r\nContent-Length: 7\r\n\r\nabc");
  shutdown(connection_, SHUT_WR);
  EXPECT_TRUE(absl::IsUnavailable(get.get().status()));
}

TEST_F(Curl, LimitsABodyThatItBuffers) {
  Pending get = start();
  receive();
  respond("HTTP/1.1 500 Error\r\n\r\n" + std::string(17 << 20, 'x'));
  EXPECT_THAT(get.get().status(), Fails(absl::StatusCode::kFailedPrecondition, "too many bytes"));
}

TEST_F(Curl, ATrickleIsAStall) {
  Pending get = start();
  receive();
  respond("HTTP/1.1 200 OK\r\nContent-Length: 1000000\r\n\r\n");
  while (get.wait_for(5ms) != std::future_status::ready) {
    respond("x");
    clock_.advance(1s);
  }
  EXPECT_THAT(get.get().status(), Fails(absl::StatusCode::kUnavailable, "stalled for 20 s"));
}

TEST_F(Curl, ASlowReaderIsNotAStall) {
  std::promise<void> first_chunk;
  request_.sink = [&](const HttpResponse&, std::string_view chunk) {
    clock_.advance(1h);
    if (chunk == "a") first_chunk.set_value();
    return absl::OkStatus();
  };
  Pending get = start();
  receive();
  respond("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\na");
  first_chunk.get_future().wait();
  // The clock is read once when the sink returns, and then by each check for a stall.
  const int checked = counting_.reads + 2;
  while (counting_.reads < checked) ASSERT_EQ(get.wait_for(1ms), std::future_status::timeout);
  respond("b");
  EXPECT_OK(get.get());
}

// The clock stands still, so nothing else can end them.
TEST_F(Curl, CancelEndsARequestAndAPause) {
  Pending get = start();
  auto pause = std::async(std::launch::async, [this] { transport_->pause(24h); });
  receive();
  transport_->cancel();
  EXPECT_TRUE(absl::IsCancelled(get.get().status()));
  pause.get();
}

TEST_F(Curl, UsesAProxyExceptForLoopback) {
  CurlOptions options;
  options.http_proxy = "http://" + port_.address();
  transport_ = make_curl_transport(options, clock_);
  const std::string direct = std::exchange(request_.url, "http://s3.test/a");
  Pending proxied = start();
  EXPECT_THAT(receive(), testing::StartsWith("GET http://s3.test/a "));
  respond("HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n");
  EXPECT_OK(proxied.get());

  close(std::exchange(connection_, -1));
  request_.url = direct;
  Pending get = start();
  EXPECT_THAT(receive(), testing::StartsWith("GET /a "));
  respond("HTTP/1.1 204 No Content\r\n\r\n");
  EXPECT_OK(get.get());
}

TEST_F(Curl, DoesNotRevealThePasswordOfAMalformedProxy) {
  CurlOptions options;
  options.http_proxy = "htp://user:SECRET@" + port_.address();
  request_.url = "http://s3.test/a";
  const std::string message = error_message(make_curl_transport(options, clock_)->send(request_));
  EXPECT_THAT(message, testing::HasSubstr("[proxy]"));
  EXPECT_THAT(message, testing::Not(testing::HasSubstr("SECRET")));
}

TEST_F(Curl, AStoreOpensWhileItsServerRefusesConnections) {
  shutdown(port_.fd(), SHUT_RDWR);  // stops listening
  const auto store = open_real_store(
      "s3://b?endpoint=http://" + port_.address(),
      environment_of({{"AWS_ACCESS_KEY_ID", "id"}, {"AWS_SECRET_ACCESS_KEY", "s"}}));
  EXPECT_THAT(store->put("a", "x"), Fails(absl::StatusCode::kUnavailable, "127.0.0.1"));
}

}  // namespace
}  // namespace keelson::objects
