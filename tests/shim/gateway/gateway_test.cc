// The gateway on a real server, with the test in the place of the services: framing and limits.
#include "shim/gateway/gateway.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "api/base/wire.h"
#include "shim/gateway/http_mapping.h"
#include "tests/shim/transport/test_server.h"
#include "tests/support/eventually.h"
#include "tests/support/status.h"

namespace keelson::gateway {
namespace {

using namespace std::literals;
using testing::EndsWith;
using testing::HasSubstr;
using testing::StartsWith;
using tests::eventually;
using transport::CallPtr;
using transport::RawClient;

// A RangeResponse, or a WatchResponse for `field` 11, that holds `count` keys of 64 KiB.
base::Payload long_response(uint32_t field, int count) {
  const auto wrap = [](uint32_t number, const std::string& bytes) {
    std::string out;
    base::wire::append_message(out, number, bytes);
    return out;
  };
  const std::string kv = wrap(1, std::string(64 << 10, 'k'));
  const auto element = std::make_shared<std::string>(wrap(field, field == 11 ? wrap(2, kv) : kv));
  base::Payload payload;
  for (int i = 0; i < count; ++i) payload.share(element);
  return payload;
}

// A short frame from a client, with a mask of zeros.
std::string client_frame(int first_byte, const std::string& payload) {
  return std::string{
             static_cast<char>(first_byte), static_cast<char>(0x80 | payload.size()), 0, 0, 0, 0} +
         payload;
}

// A RangeRequest that is too large to be parsed on the I/O thread.
std::string large_json() {
  return R"({"key":")" + std::string(100 << 10, 'A') + R"("})";
}

// Its threads do nothing while `held` is true.
struct HeldThreads final : base::Threads {
  std::unique_ptr<base::Thread> start(std::string name, std::function<void()> body) override {
    ++started;
    return system.start(std::move(name), [this, body = std::move(body)] {
      EXPECT_TRUE(eventually([&] { return !held; }));
      body();
    });
  }

  os::SystemThreads system;
  std::atomic<bool> held{false};
  std::atomic<int> started{0};
};

class GatewayTest : public testing::Test {
 protected:
  class Stream : public transport::StreamHandler {
   public:
    explicit Stream(GatewayTest& test) : test_(test) {}
    void on_message(std::string) override { ++test_.messages_; }
    void on_half_close() override {}
    void on_writable() override { ++test_.writable_; }
    void on_end() override { ++test_.ended_; }
    bool wants_pause() override { return test_.pause_; }

   private:
    GatewayTest& test_;
  };

  void start(transport::ServerOptions options = {}) {
    transport::Method range, watch;
    range.path = "/etcdserverpb.KV/Range";
    range.unary = [this](const CallPtr& opened, const std::string&) { keep(opened); };
    watch.path = "/etcdserverpb.Watch/Watch";
    watch.client_streaming = watch.server_streaming = watch.endless = true;
    watch.open = [this](const CallPtr& opened) {
      keep(opened);
      return std::make_unique<Stream>(*this);
    };
    methods_.add(range);
    methods_.add(watch);
    auto serve = [handler = make_handler(methods_, metrics_, digests_, parser_threads_, clock_)](
                     const base::HttpRequest& head, const std::shared_ptr<base::HttpAnswer>& http) {
      return handler(head, {}, http);
    };
    options.io_threads = 1;
    server_ =
        transport::Server::make(options, {methods_, nullptr, threads_, clock_, logger_, metrics_,
                                          [serve](const base::HttpRequest&) { return serve; }});
    transport::Listen loopback;
    loopback.host = "127.0.0.1";
    ASSERT_EQ(server_->listen(loopback, {}), "");
    server_->start();
  }

  std::unique_ptr<RawClient> connect(const std::string& bytes) {
    auto client = std::make_unique<RawClient>(server_->ports()[0]);
    client->set_patience(60s);
    client->write(bytes);
    return client;
  }

  // Announces `missing` more bytes than it sends.
  std::unique_ptr<RawClient> post(const std::string& route, const std::string& body,
                                  size_t missing = 0, const std::string& headers = "") {
    return connect("POST /v3/" + route + " HTTP/1.1\r\nHost: h\r\nConnection: close\r\n" + headers +
                   "Content-Length: " + std::to_string(body.size() + missing) + "\r\n\r\n" + body);
  }

  std::unique_ptr<RawClient> upgrade(const std::string& route, const std::string& frames) {
    return connect(
        "GET /v3/" + route +
        " HTTP/1.1\r\nHost: h\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
        "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n" +
        frames);
  }

  static std::string read_to_end(const std::unique_ptr<RawClient>& client) {
    bool closed = false;
    std::string response = client->read_all(closed);
    EXPECT_TRUE(closed);
    return response;
  }

  void keep(const CallPtr& opened) {
    std::lock_guard lock(mutex_);
    calls_.push_back(opened);
    ++call_count_;
  }

  CallPtr call(size_t index) {
    EXPECT_TRUE(eventually([&] { return call_count_ > index; }));
    std::lock_guard lock(mutex_);
    return calls_.at(index);
  }

  os::SystemClock clock_;
  os::SystemThreads threads_;
  HeldThreads parser_threads_;
  os::OpenSslDigests digests_;
  tests::QuietLogger logger_;
  base::Registry metrics_;
  transport::MethodTable methods_;
  std::atomic<size_t> call_count_{0}, messages_{0}, writable_{0}, ended_{0};
  std::atomic<bool> pause_{false};
  std::mutex mutex_;
  std::vector<CallPtr> calls_;
  std::unique_ptr<transport::Server> server_;
};

TEST(CallHead, MarksTheGatewayAndHidesTheCommonName) {
  const auto head =
      make_call_head({"POST",
                      "",
                      "",
                      {{"authorization", "t"}, {"token", "no"}, {"grpc-metadata-a-bin", "YQ"}},
                      "",
                      {"address", true, "root"}},
                     {});
  ASSERT_OK(head);
  EXPECT_EQ(
      head->metadata,
      (base::Metadata{{"grpcgateway-accept", "*/*"}, {"authorization", "t"}, {"a-bin", "a"}}));
  EXPECT_EQ(head->peer.common_name, "");
}

TEST_F(GatewayTest, EachStreamMessageIsOneChunk) {
  start();
  const auto client = post("watch", "{}");
  call(0)->send(long_response(11, 16));
  call(0)->send({});
  call(0)->finish({14, "x"});
  std::string body = read_to_end(client);
  body.erase(0, body.find("\r\n\r\n") + 4);
  body.erase(0, body.find('{') + std::stoul(body, nullptr, 16));
  EXPECT_EQ(body,
            "\r\ne\r\n{\"result\":{}}\n\r\n24\r\n{\"error\":{\"code\":14,\"message\":\"x\"}}"
            "\n\r\n0\r\n\r\n");
}

TEST_F(GatewayTest, RejectsOversizedAndDeepJsonBeforeTheBodyEnds) {
  start({.max_message_bytes = 5000});
  for (const char* route : {"kv/range", "watch"}) {
    EXPECT_THAT(read_to_end(post(route, "{\"" + std::string(20000, 'a'), 1 << 30)),
                AllOf(StartsWith("HTTP/1.1 429"), HasSubstr("larger than 20000 bytes")));
    EXPECT_THAT(read_to_end(post(route, "{\"a\":" + std::string(10000, '['), 1 << 30)),
                AllOf(StartsWith("HTTP/1.1 400"), HasSubstr("exceeded max depth")));
    EXPECT_THAT(read_to_end(post(route, "{x}", 1 << 30)), HasSubstr("invalid JSON at byte 2"));
  }
}

TEST_F(GatewayTest, BoundsUnfinishedRequestsButServesSmallOnes) {
  start({.max_held_bytes = 5000});
  const std::string unfinished = "{\"" + std::string(6000, 'a');
  const auto first = post("watch", "{}" + unfinished, 1);
  ASSERT_TRUE(eventually([&] { return messages_ == 1; }));
  EXPECT_THAT(read_to_end(post("kv/range", unfinished, 1)), HasSubstr("unfinished messages"));
  const auto small = post("kv/range", "{}");
  call(1)->answer({});
  EXPECT_THAT(read_to_end(small), EndsWith("\r\n\r\n{}"));
}

TEST_F(GatewayTest, ALargeRequestDelaysNoOtherWhileItIsParsed) {
  parser_threads_.held = true;
  start();
  const auto large = post("kv/range", large_json() + "\n");
  ASSERT_TRUE(eventually([&] { return parser_threads_.started == 1; }));
  const auto small = post("kv/range", "{}");
  call(0)->answer({});
  EXPECT_THAT(read_to_end(small), StartsWith("HTTP/1.1 200"));
  EXPECT_EQ(call_count_, 1u);
  parser_threads_.held = false;
  call(1)->answer({});
  EXPECT_THAT(read_to_end(large), StartsWith("HTTP/1.1 200"));
}

TEST_F(GatewayTest, AStreamWaitsForItsLargeRequest) {
  parser_threads_.held = true;
  start();
  const auto client = post("watch", "{}" + large_json() + "{}" + large_json());
  ASSERT_TRUE(eventually([&] { return parser_threads_.started == 1; }));
  call(0)->send({});
  client->read_until("result");
  EXPECT_EQ(messages_, 1u);
  parser_threads_.held = false;
  EXPECT_TRUE(eventually([&] { return messages_ == 4; }));
}

TEST_F(GatewayTest, ARequestHoldsItsBytesUntilItIsParsedOrEnds) {
  parser_threads_.held = true;
  start({.max_held_bytes = 5000});
  auto queued = post("kv/range", large_json());
  ASSERT_TRUE(eventually([&] { return parser_threads_.started == 1; }));
  const auto rejection = [&] {
    return read_to_end(post("kv/range", "{\"" + std::string(6000, 'a'), 1, "Grpc-Timeout: 1S\r\n"));
  };
  EXPECT_THAT(rejection(), HasSubstr("unfinished messages"));
  queued.reset();
  EXPECT_TRUE(eventually([&] { return rejection().starts_with("HTTP/1.1 504"); }));
  parser_threads_.held = false;
  server_.reset();
  EXPECT_EQ(call_count_, 0u);
}

TEST_F(GatewayTest, ALargeRequestFailsLikeASmallOne) {
  start();
  EXPECT_THAT(read_to_end(post("kv/range", "{x" + large_json().substr(1))),
              AllOf(StartsWith("HTTP/1.1 400"), HasSubstr("invalid JSON at byte 2")));
}

TEST_F(GatewayTest, TheDeadlineEndsTheWaitForAParser) {
  parser_threads_.held = true;
  start();
  EXPECT_THAT(read_to_end(post("kv/range", large_json(), 0, "Grpc-Timeout: 1S\r\n")),
              StartsWith("HTTP/1.1 504"));
  parser_threads_.held = false;
  server_.reset();
  EXPECT_EQ(call_count_, 0u);
}

TEST_F(GatewayTest, BoundsUnreadResponsesUntilTheirClientLeaves) {
  start({.max_unsent_bytes = 1 << 20});
  auto stalled = post("kv/range", "");
  call(0)->answer(long_response(2, 16000));
  EXPECT_EQ(stalled->read(12), "HTTP/1.1 200");
  const auto list = [this](size_t index, int keys) {
    const auto client = post("kv/range", "");
    call(index)->answer(long_response(2, keys));
    return read_to_end(client).substr(0, 12);
  };
  EXPECT_EQ(list(1, 2), "HTTP/1.1 429");
  EXPECT_EQ(list(2, 0), "HTTP/1.1 200");
  stalled.reset();
  ASSERT_TRUE(eventually([&] { return call(0)->cancelled(); }));
  EXPECT_EQ(list(3, 2), "HTTP/1.1 200");
}

TEST_F(GatewayTest, AStreamSeesBackPressureUntilItsClientReads) {
  start();
  const auto client = post("watch", "");
  call(0)->send(long_response(11, 512));  // more than the sockets hold
  EXPECT_EQ(client->read(12), "HTTP/1.1 200");
  EXPECT_GT(call(0)->queued_bytes(), 1u << 20);
  EXPECT_EQ(writable_, 0u);
  client->read((512 << 16) / 3 * 4);
  EXPECT_TRUE(eventually([&] { return writable_ == 1; }));
}

TEST_F(GatewayTest, TheDeadlineEndsAStreamThatIsNotRead) {
  start();
  const auto client = post("watch", "", 0, "Grpc-Timeout: 200m\r\n");
  call(0)->send(long_response(11, 16000));
  EXPECT_TRUE(eventually([&] { return ended_ == 1; }));
}

TEST_F(GatewayTest, APausedHandlerGetsNoRequests) {
  start();
  pause_ = true;
  const auto client = post("watch", "{}{}", 2);
  ASSERT_TRUE(eventually([&] { return messages_ > 0; }));
  client->write("{}");
  call(0)->send({});
  client->read_until("result");
  EXPECT_EQ(messages_, 1u);
  pause_ = false;
  call(0)->send({});
  EXPECT_TRUE(eventually([&] { return messages_ == 3; }));
}

TEST_F(GatewayTest, CallsWaitAtTheStreamLimit) {
  start({.max_concurrent_streams = 1});
  auto watch = post("watch", "");
  call(0);
  const auto waiting = post("kv/range", "{}");
  EXPECT_THAT(read_to_end(post("kv/range", "{}", 0, "Grpc-Timeout: 50m\r\n")),
              StartsWith("HTTP/1.1 504"));
  EXPECT_EQ(call_count_, 1u);
  watch.reset();
  call(1)->answer({});
  EXPECT_THAT(read_to_end(waiting), StartsWith("HTTP/1.1 200"));
}

TEST_F(GatewayTest, ACallOutlivesTheServer) {
  start();
  const auto client = post("kv/range", "");
  const CallPtr late = call(0);
  server_.reset();
  late->answer({});
  EXPECT_THAT(read_to_end(client),
              EndsWith(R"({"code":14,"message":"etcdserver: server stopped"})"));
}

TEST_F(GatewayTest, WebSocketTakesFragmentsAndPings) {
  start();
  const auto client = upgrade(
      "kv/range", client_frame(0x01, "{") + client_frame(0x89, "hi") + client_frame(0x80, "}"));
  call(0)->answer({});
  EXPECT_THAT(read_to_end(client), EndsWith("\r\n\r\n\x8a\x02hi\x81\x02{}\x88\x02\x03\xe8"));
}

TEST_F(GatewayTest, WebSocketFragmentsALongResponse) {
  start();
  const auto client = upgrade("kv/range", client_frame(0x81, "{}"));
  call(0)->answer(long_response(2, 4));
  const std::string response = read_to_end(client);
  EXPECT_NE(response.find("\r\n\r\n\x01\x7f"), std::string::npos);
  EXPECT_NE(response.find("\"}\x80\x7f"), std::string::npos);
}

TEST_F(GatewayTest, WebSocketIsReadWhileResponsesAreBehind) {
  start();
  const auto client = upgrade("watch", "");
  call(0)->send(long_response(11, 16000));
  for (size_t sent = 1; sent <= 3; ++sent) {
    client->read(1 << 20);
    client->write(client_frame(0x81, "{}"));
    while (messages_ < sent) ASSERT_FALSE(client->read(1 << 20).empty());
  }
  EXPECT_GT(call(0)->queued_bytes(), 0u);
}

TEST_F(GatewayTest, WebSocketEndsTheCallOnCloseOrProtocolError) {
  start();
  EXPECT_THAT(read_to_end(upgrade("watch", client_frame(0x88, "\x03\xe8"))),
              EndsWith("\x88\x02\x03\xe8"));
  EXPECT_THAT(read_to_end(upgrade("watch", "\x81\x02{}")), EndsWith("\x88\x02\x03\xea"));
  EXPECT_THAT(read_to_end(upgrade("watch", client_frame(0x81, "{}{x}"))),
              HasSubstr("invalid JSON"));
  EXPECT_TRUE(eventually([&] { return ended_ == 3; }));
}

}  // namespace
}  // namespace keelson::gateway
