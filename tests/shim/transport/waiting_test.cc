// Ordinary clients that come to a bound: they wait, and nothing is refused.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <thread>
#include <vector>

#include "api/base/bytes.h"
#include "tests/shim/transport/grpc_client.h"
#include "tests/shim/transport/test_server.h"

namespace keelson::transport {
namespace {

using std::chrono::milliseconds;

constexpr std::string_view kCancelCode("\0\0\0\x08", 4);
constexpr std::string_view kNoWindows("\0\x04\0\0\0\0", 6);  // SETTINGS: INITIAL_WINDOW_SIZE 0

// A WINDOW_UPDATE's payload.
std::string window(uint32_t bytes) {
  std::string out(4, '\0');
  base::store_be32(out.data(), bytes);
  return out;
}

// Ends of streams as they come in, by their ids.
class Ends {
 public:
  explicit Ends(H2Client& client) : client_(client) {}
  // Reads until so many streams have ended, and opens both windows for what comes.
  void read(size_t count) {
    while (ids.size() < count) {
      const Frame frame = client_.read_frame();
      ASSERT_NE(frame.type, 0xff) << "after " << ids.size();
      ASSERT_NE(frame.type, NGHTTP2_GOAWAY) << frame.payload.substr(8);
      ASSERT_NE(frame.type, NGHTTP2_RST_STREAM) << frame.id;
      if (frame.type > NGHTTP2_HEADERS) continue;
      if ((frame.flags & NGHTTP2_FLAG_END_STREAM) != 0) ids.push_back(frame.id);
      if (frame.type != NGHTTP2_DATA || frame.payload.empty()) continue;
      bytes += frame.payload.size();
      const std::string more = window(static_cast<uint32_t>(frame.payload.size()));
      client_.send(NGHTTP2_WINDOW_UPDATE, 0, 0, more);
      client_.send(NGHTTP2_WINDOW_UPDATE, 0, frame.id, more);
    }
  }
  std::vector<int32_t> ids;
  size_t bytes = 0;

 private:
  H2Client& client_;
};

// Thirty lists at once, as a program makes them at its start, or puts beside a list that was still
// being read, were answered with "too many unread answers".
TEST(Waiting, ListsWaitUntilTheClientHasRead) {
  ServerOptions options;
  options.max_unsent_each = 8 << 20;
  auto server = plain_server(options);
  H2Client client(server->port());
  constexpr int kLists = 60;
  for (int32_t i = 0; i < kLists; ++i) client.unary(2 * i + 1, "/test.Test/Huge", "1");
  // One connection's frames are handled in order: what is answered behind them shows their state.
  client.unary(2 * kLists + 1, "/test.Test/Status", "5 small");
  Frame head;
  do {
    head = client.expect(NGHTTP2_HEADERS);
  } while (head.type == NGHTTP2_HEADERS && (head.flags & NGHTTP2_FLAG_END_STREAM) == 0);
  EXPECT_EQ(head.id, 2 * kLists + 1);
  EXPECT_LE(server->seen().lists, 8) << "8 MiB may lie unread";
  client.send(NGHTTP2_WINDOW_UPDATE, 0, 0, window(65'535));
  for (int32_t i = 0; i < kLists; ++i)
    client.send(NGHTTP2_WINDOW_UPDATE, 0, 2 * i + 1, window(65'535));
  Ends ends(client);
  ends.read(kLists);
  EXPECT_EQ(server->seen().lists, kLists);
  EXPECT_GT(ends.bytes, kLists * 900'000U);
}

TEST(Waiting, SmallAnswersPassALargeOne) {
  ServerOptions options;
  options.max_unsent_each = 4 << 20;
  auto server = plain_server(options);
  H2Client client(server->port());
  client.unary(1, "/test.Test/Huge", "40");
  client.expect(NGHTTP2_DATA);
  for (int32_t id = 3; id < 203; id += 2) client.unary(id, "/test.Test/Echo", "put");
  Ends ends(client);
  ends.read(101);
  EXPECT_EQ(ends.ids.back(), 1) << "the list of 40 MiB comes last";
}

TEST(Waiting, SmallAnswersPassAStreamThatIsNotRead) {
  ServerOptions options;
  options.max_unsent_each = 64 << 10;
  auto server = plain_server(options);
  H2Client client(server->port());
  client.unary(1, "/test.Test/Flood", "4");
  client.expect(NGHTTP2_DATA);
  client.unary(3, "/test.Test/Status", "5 small");
  EXPECT_EQ(client.expect(NGHTTP2_HEADERS).id, 3);
}

TEST(Waiting, AStalledAnswerIsResetOnlyWhileItsMemoryIsWanted) {
  std::atomic<int> checks{0};
  ServerOptions options;
  options.stall_timeout = std::chrono::milliseconds(10);
  options.memory_wanted = [&] { return ++checks > 3; };
  auto server = plain_server(options);
  H2Client client(server->port());
  client.unary(1, "/test.Test/Huge", "1");
  EXPECT_EQ(client.expect(NGHTTP2_RST_STREAM).id, 1);
  EXPECT_EQ(checks, 4);
}

// A bound for each connection alone let a hundred of them hold a hundred times as much. Who leaves
// much unread waits; who reads is served.
TEST(Waiting, UnreadAnswersOfAllConnectionsAreBounded) {
  ServerOptions options;
  options.max_unsent_bytes = 8 << 20;
  auto server = plain_server(options);
  const std::string body(900'000, 'b');
  std::vector<std::unique_ptr<H2Client>> clients;
  for (int n = 0; n < 20; ++n) {
    H2Client& client = *clients.emplace_back(std::make_unique<H2Client>(server->port()));
    client.send(NGHTTP2_SETTINGS, 0, 0, kNoWindows);
    client.unary(1, "/test.Test/Echo", body);
    client.expect(NGHTTP2_HEADERS);
  }
  // Each has 900 KB unread, 18 MB together.
  for (auto& client : clients) client->unary(3, "/test.Test/Huge", "1");
  H2Client reader(server->port());
  for (int32_t id = 1; id < 41; id += 2) {
    reader.unary(id, "/test.Test/Echo", "small");
    EXPECT_EQ(reader.answer(id).body, grpc_message("small"));
  }
  EXPECT_EQ(server->seen().lists, 0);
  for (auto& client : clients) {
    client->send(NGHTTP2_WINDOW_UPDATE, 0, 1, window(1 << 20));
    client->send(NGHTTP2_WINDOW_UPDATE, 0, 3, window(2 << 20));
    Ends ends(*client);
    ends.read(2);
  }
  EXPECT_EQ(server->seen().lists, 20);
}

TEST(Waiting, UnreadHttpAnswersAreBounded) {
  ServerOptions options;
  options.max_unsent_each = 64 << 20;
  auto server = plain_server(options);
  H2Client client(server->port());
  client.send(NGHTTP2_SETTINGS, 0, 0, kNoWindows);
  const std::string head = H2Client::encode(
      {{":method", "GET"}, {":scheme", "http"}, {":path", "/large"}, {":authority", "a"}});
  for (int32_t id = 1; id < 80; id += 2) client.send(NGHTTP2_HEADERS, 5, id, head);
  client.unary(81, "/test.Test/Status", "5 last");
  for (int i = 0; i < 5; ++i) ASSERT_EQ(client.expect(NGHTTP2_HEADERS).type, NGHTTP2_HEADERS);
  // Frames are handled in order, so the acknowledgement follows all that the requests caused.
  client.send(NGHTTP2_PING, 0, 0, "12345678");
  int answers = 5;
  for (Frame frame; (frame = client.read_frame()).type != NGHTTP2_PING; ++answers)
    ASSERT_NE(frame.type, 0xff);
  EXPECT_LT(answers, 12) << "16 MiB in answers of 3 MiB, and a few other frames";
  for (int32_t id = 1; id < 80; id += 2) client.send(NGHTTP2_WINDOW_UPDATE, 0, id, window(4 << 20));
  Ends ends(client);
  ends.read(41);
}

// Calls that wait end as others do.
TEST(Waiting, DeadlinesAndResetsReachThoseWhoWait) {
  ServerOptions options;
  options.max_unsent_each = 1 << 20;
  auto server = plain_server(options);
  H2Client client(server->port());
  client.unary(1, "/test.Test/Huge", "4");
  client.unary(3, "/test.Test/Huge", "1", {{"grpc-timeout", "30m"}});
  client.unary(5, "/test.Test/Huge", "1");
  client.unary(7, "/test.Test/Huge", "1");
  client.send(NGHTTP2_RST_STREAM, 0, 5, kCancelCode);
  Frame frame;
  do {
    frame = client.expect(NGHTTP2_HEADERS);
  } while (frame.id == 1);
  EXPECT_EQ(frame.id, 3) << "its deadline has passed";
  EXPECT_NE(frame.flags & NGHTTP2_FLAG_END_STREAM, 0);
  client.send(NGHTTP2_WINDOW_UPDATE, 0, 0, window(65'535));
  client.send(NGHTTP2_WINDOW_UPDATE, 0, 1, window(65'535));
  Ends ends(client);
  ends.read(2);
  // The second begins before the first is read to its end, and is shorter.
  std::sort(ends.ids.begin(), ends.ids.end());
  EXPECT_EQ(ends.ids, (std::vector<int32_t>{1, 7}));
  EXPECT_EQ(server->seen().lists, 2);
}

// Puts of more than 1 MiB were refused when they came by the hundred ("too many bytes of unfinished
// messages"): their windows let all of them begin, and few had room to end.
TEST(Waiting, LongMessagesWaitForRoom) {
  ServerOptions options;
  options.max_held_bytes = 8 << 20;
  auto server = plain_server(options);
  std::vector<std::unique_ptr<GrpcClient>> channels;
  for (int i = 0; i < 4; ++i) channels.push_back(std::make_unique<GrpcClient>(server->port()));
  const GrpcCallOptions call{{std::string(1'900'000, 'l')}, {}, std::chrono::seconds(120)};
  std::atomic<int> answered{0};
  std::vector<std::thread> threads;
  for (int i = 0; i < 48; ++i)
    threads.emplace_back([&, i] {
      const GrpcResult result = channels[static_cast<size_t>(i) % 4]->call("/test.Test/Echo", call);
      EXPECT_EQ(result.code, 0) << result.message;
      ++answered;
    });
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(answered, 48);
}

// KeepAliveOnce ends its call after the answer. Each RST_STREAM was taken for an attack, and above
// 1,000 a second the connection was lost with everybody's watches on it.
TEST(Waiting, CallsThatTheClientEndsAfterTheirAnswer) {
  auto server = plain_server();
  H2Client client(server->port());
  client.send(NGHTTP2_WINDOW_UPDATE, 0, 0, window(1 << 30));
  int32_t id = -1;
  for (int round = 0; round < 300; ++round) {
    std::string calls, ends;
    for (int i = 0; i < 100; ++i) {
      calls += frame_bytes(NGHTTP2_HEADERS, 4, id += 2,
                           H2Client::encode(H2Client::grpc_headers("/test.Test/Stream")));
      calls += frame_bytes(NGHTTP2_DATA, 0, id, grpc_message("renew"));
      ends += frame_bytes(NGHTTP2_RST_STREAM, 0, id, kCancelCode);
    }
    client.raw().write(calls);
    for (int i = 0; i < 100; ++i) ASSERT_EQ(client.expect(NGHTTP2_DATA).type, NGHTTP2_DATA);
    client.raw().write(ends);
  }
  client.unary(id += 2, "/test.Test/Echo", "alive");
  EXPECT_EQ(client.answer(id).body, grpc_message("alive"));
}

// A client that sends its message and ends the request later waited for ever; grpc-go answers when
// the message is there, ends the stream and looks at nothing that comes behind.
TEST(Waiting, AUnaryCallNeedsNoEndOfItsRequest) {
  auto server = plain_server();
  H2Client client(server->port());
  client.request(1, "/test.Test/Echo");
  client.message(1, "half open", false);
  const auto answer = client.answer(1);
  EXPECT_EQ(answer.body, grpc_message("half open"));
  EXPECT_EQ(answer.trailer("grpc-status"), "0");
  const Frame reset = client.expect(NGHTTP2_RST_STREAM);
  EXPECT_EQ(reset.id, 1);
  EXPECT_EQ(reset.u32(0), uint32_t{NGHTTP2_NO_ERROR});
  client.request(3, "/test.Test/Late");
  client.message(3, "one", false);
  client.message(3, "two", true);
  EXPECT_EQ(client.answer(3).body, grpc_message("one"));
}

}  // namespace
}  // namespace keelson::transport
