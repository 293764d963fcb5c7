// What a hostile or careless HTTP/2 client runs into.
#include <gtest/gtest.h>

#include <chrono>
#include <ctime>
#include <fstream>
#include <thread>

#include "tests/shim/transport/test_server.h"
#include "tests/support/eventually.h"
#include "tests/support/sanitizer.h"

namespace keelson::transport {
namespace {

using std::chrono::milliseconds;

// The GOAWAY that ends the connection: its error code and text.
std::pair<uint32_t, std::string> goodbye(H2Client& client) {
  const Frame frame = client.expect(NGHTTP2_GOAWAY);
  if (frame.type != NGHTTP2_GOAWAY) return {UINT32_MAX, "connection ended without GOAWAY"};
  bool closed = false;
  client.raw().read_all(closed);
  EXPECT_TRUE(closed);
  return {frame.u32(4), frame.payload.substr(8)};
}

size_t resident_kib() {
  return tests::resident_bytes() >> 10;
}

TEST(Limits, PingsAsEtcdsClientsSendThemAreFine) {
  ServerOptions options;
  options.keepalive_min_time = milliseconds(40);
  auto server = plain_server(options);
  H2Client client(server->port());
  client.request(1, "/test.Test/Stream");
  for (int i = 0; i < 6; ++i) {
    client.send(NGHTTP2_PING, 0, 0, "12345678");
    EXPECT_EQ(client.expect(NGHTTP2_PING).payload, "12345678");
    std::this_thread::sleep_for(milliseconds(50));
  }
}

TEST(Limits, TooManyPingsEndTheConnection) {
  auto server = plain_server();
  H2Client client(server->port());
  client.request(1, "/test.Test/Stream");
  for (int i = 0; i < 4; ++i) client.send(NGHTTP2_PING, 0, 0, "12345678");
  EXPECT_EQ(goodbye(client),
            std::pair(uint32_t{NGHTTP2_ENHANCE_YOUR_CALM}, std::string("too_many_pings")));
}

TEST(Limits, PingsWithoutStreams) {
  ServerOptions options;
  options.keepalive_min_time = milliseconds(1);
  auto server = plain_server(options);
  H2Client client(server->port());
  for (int i = 0; i < 4; ++i) {
    client.send(NGHTTP2_PING, 0, 0, "12345678");
    std::this_thread::sleep_for(milliseconds(5));
  }
  EXPECT_EQ(goodbye(client).second, "too_many_pings");
}

TEST(Limits, OurPingsFindADeadPeer) {
  ServerOptions options;
  options.keepalive_interval = milliseconds(50);
  options.keepalive_timeout = milliseconds(500);
  auto server = plain_server(options);
  H2Client client(server->port());
  // One that answers stays, however long it is silent otherwise.
  for (int i = 0; i < 2; ++i) {
    const Frame ping = client.expect(NGHTTP2_PING);
    ASSERT_EQ(ping.type, NGHTTP2_PING);
    client.send(NGHTTP2_PING, 1, 0, ping.payload);
  }
  bool closed = false;
  client.raw().read_all(closed);
  EXPECT_TRUE(closed);
}

TEST(Limits, StreamsBeyondTheLimitAreRefused) {
  ServerOptions options;
  options.max_concurrent_streams = 2;
  auto server = plain_server(options);
  H2Client client(server->port());
  client.expect(NGHTTP2_SETTINGS);
  client.send(NGHTTP2_SETTINGS, 1, 0, "");
  for (int32_t id : {1, 3, 5}) client.request(id, "/test.Test/Stream");
  const Frame reset = client.expect(NGHTTP2_RST_STREAM);
  EXPECT_EQ(reset.id, 5);
  EXPECT_EQ(reset.u32(0), uint32_t{NGHTTP2_REFUSED_STREAM});
}

// A client that opens no window costs what back-pressure allows, and other streams go on.
TEST(Limits, AStalledReaderIsBounded) {
  auto server = plain_server();
  H2Client client(server->port());
  const size_t before = resident_kib();
  for (int32_t id = 1; id < 21; id += 2) {
    client.request(id, "/test.Test/Flood");
    client.message(id, "2000", false);
  }
  H2Client other(server->port());
  for (int32_t id = 1; id < 200; id += 2) {
    other.unary(id, "/test.Test/Echo", "alive");
    ASSERT_EQ(other.answer(id).body, grpc_message("alive"));
  }
  // Ten streams with 1 MiB each at most, of which the bodies are shared.
  EXPECT_LE(server->seen().most_queued, size_t{(1 << 20) + 64 * 1024});
  EXPECT_LT(resident_kib(), before + 16 * 1024);
  EXPECT_EQ(server->seen().writable, 0);
}

// A refused request had no stream of ours and counted nowhere, so a client that read none of its
// refusals had them collect in memory: 450 MiB for a million requests of an unknown method. It is
// now read on when what waits for it is written.
TEST(Limits, RefusalsThatNobodyReadsStopTheReading) {
  auto server = plain_server();
  H2Client client(server->port());
  client.expect(NGHTTP2_SETTINGS);  // no later read has to write
  client.raw().set_send_patience(milliseconds(500));
  // A long name, which its refusal repeats, fills the buffers of the sockets with few requests.
  const std::string path = "/test.Test/" + std::string(4000, 'n');
  const std::string head = H2Client::encode(H2Client::grpc_headers(path));
  std::string block;
  int32_t id = -1;
  size_t accepted = 0;
  int written = 0;
  for (; accepted == block.size() && written < 128; ++written) {
    block.clear();
    while (block.size() < 1 << 20) block += frame_bytes(NGHTTP2_HEADERS, 5, id += 2, head);
    accepted = client.raw().write_some(block);
  }
  ASSERT_LT(written, 128) << "the server takes MiB after MiB";
  // Whoever reads at last gets every answer, and is served.
  const int32_t last = id;
  std::thread rest([&] {
    client.raw().set_send_patience(std::chrono::seconds(5));
    client.raw().write(std::string_view(block).substr(accepted));
    client.unary(last + 2, "/test.Test/Echo", "alive");
  });
  EXPECT_EQ(client.answer(last + 2).body, grpc_message("alive"));
  rest.join();
}

TEST(Limits, BackPressureOpensAgain) {
  auto server = plain_server();
  H2Client client(server->port());
  client.request(1, "/test.Test/Flood");
  client.message(1, "100", false);
  const auto answer = client.answer(1);
  EXPECT_EQ(answer.body.size(), 100u * (64 * 1024 + 5));
  EXPECT_EQ(answer.trailer("grpc-status"), "0");
  EXPECT_GT(server->seen().writable, 0);
}

// The handler reads on only when its answers are out, so the client's window stays closed.
TEST(Limits, APausedHandlerStopsTheClient) {
  auto server = plain_server();
  H2Client client(server->port());
  client.request(1, "/test.Test/Pausing");
  for (int i = 0; i < 10; ++i) client.message(1, std::string(1000, 'm'), i == 9);
  const auto answer = client.answer(1);
  EXPECT_EQ(answer.body.size(), 10u * (64 * 1024 + 5));
  EXPECT_LE(server->seen().most_queued, size_t{64 * 1024});
}

// Fields were cut at their NULs, and half a field at the end was looked for for ever: one such
// request for each io thread stopped the server.
TEST(Limits, FieldsWithNulsAreRefused) {
  using namespace std::string_literals;
  auto server = plain_server();
  H2Client client(server->port());
  int32_t id = -1;
  for (const H2Client::Headers& more :
       {H2Client::Headers{{"x", "a\0b"s}}, {{"x", "a\0b\0c"s}}, {{"x\0y"s, "a"}}, {{"x", "\0"s}}}) {
    client.unary(id += 2, "/test.Test/Echo", "x", more);
    EXPECT_EQ(client.answer(id).reset, uint32_t{NGHTTP2_PROTOCOL_ERROR});
  }
  client.unary(id += 2, "/test.Test/Echo", "alive");
  EXPECT_EQ(client.answer(id).body, grpc_message("alive"));
}

// Two bytes of a request can name a header of 4 KB, which its stream keeps: they count among what
// is held for unfinished requests.
TEST(Limits, LongHeadersAreCounted) {
  ServerOptions options;
  options.max_held_bytes = 1 << 20;
  auto server = plain_server(options);
  H2Client client(server->port());
  for (int32_t id = 1; id < 1000; id += 2)
    client.request(id, "/test.Test/Stream", {{"x", std::to_string(id) + std::string(4000, 'h')}});
  const Frame refusal = client.expect(NGHTTP2_HEADERS);
  EXPECT_GT(refusal.id, 400);
  EXPECT_NE(refusal.flags & NGHTTP2_FLAG_END_STREAM, 0);
  // Many tiny fields cost more than their letters.
  H2Client other(server->port());
  const H2Client::Headers tiny(300, {"a", ""});
  for (int32_t id = 1; id < 1000; id += 2) other.request(id, "/test.Test/Stream", tiny);
  EXPECT_NE(other.expect(NGHTTP2_HEADERS).flags & NGHTTP2_FLAG_END_STREAM, 0);
  client.unary(1001, "/test.Test/Echo", "small");
  EXPECT_EQ(client.answer(1001).body, grpc_message("small"));
}

// Each opening of the connection's window was used up by the answer that had waited longest, to its
// end: small answers waited for a whole list.
TEST(Limits, AnswersTakeTurnsAtTheConnectionsWindow) {
  auto server = plain_server();
  H2Client client(server->port());
  client.request(1, "/test.Test/Huge");
  client.send(NGHTTP2_WINDOW_UPDATE, 0, 1, std::string_view("\0\x20\0\0", 4));
  client.message(1, "1", true);
  for (size_t got = 0; got < 65'535;) got += client.expect(NGHTTP2_DATA).payload.size();
  client.unary(3, "/test.Test/Echo", "small");
  int openings = 0;
  for (bool answered = false; !answered && openings < 20; ++openings) {
    client.send(NGHTTP2_WINDOW_UPDATE, 0, 0, std::string_view("\0\0\x40\0", 4));
    for (size_t room = 0x4000; room > 0 && !answered;) {
      const Frame frame = client.expect(NGHTTP2_DATA);
      ASSERT_EQ(frame.type, NGHTTP2_DATA);
      answered = frame.id == 3;
      room -= frame.payload.size();
    }
  }
  EXPECT_LE(openings, 3);
}

// It may send 1 MiB that the paused handler has not taken; the connection and its other streams
// live.
TEST(Limits, WhoIgnoresAClosedWindowLosesTheStream) {
  auto server = plain_server();
  H2Client client(server->port());
  client.request(1, "/test.Test/Pausing");
  const std::string frame = grpc_message(std::string(16'000, 'm'));
  for (size_t sent = 0; sent <= 1 << 20; sent += frame.size())
    client.send(NGHTTP2_DATA, 0, 1, frame);
  const Frame reset = client.expect(NGHTTP2_RST_STREAM);
  EXPECT_EQ(reset.id, 1);
  EXPECT_EQ(reset.u32(0), uint32_t{NGHTTP2_FLOW_CONTROL_ERROR});
  client.send(NGHTTP2_WINDOW_UPDATE, 0, 0, std::string_view("\0\x10\0\0", 4));
  client.unary(3, "/test.Test/Echo", "alive");
  EXPECT_EQ(client.answer(3).body, grpc_message("alive"));
}

// 100,000 streams that end at once with their connection cost a moment, not one look at all for
// each.
TEST(Limits, ManyStreamsEndTogether) {
  auto server = plain_server();
  constexpr int kStreams = 50'000;
  std::clock_t cpu_before = 0;
  {
    H2Client client(server->port());
    std::string requests;
    const std::string head = H2Client::encode(H2Client::grpc_headers("/test.Test/Stream"));
    for (int32_t i = 0; i < kStreams; ++i)
      requests += frame_bytes(NGHTTP2_HEADERS, 4, 2 * i + 1, head);
    client.raw().write(requests);
    client.message(1, "all are there", false);
    EXPECT_EQ(client.expect(NGHTTP2_DATA).type, NGHTTP2_DATA);
    EXPECT_EQ(server->seen().opened, kStreams);
    cpu_before = std::clock();
  }
  EXPECT_TRUE(tests::eventually([&] { return server->seen().ended >= kStreams; }));
  EXPECT_EQ(server->seen().ended, kStreams);
  EXPECT_LT(std::clock() - cpu_before, (tests::kSanitized ? 20 : 2) * CLOCKS_PER_SEC);
}

TEST(Limits, IdleConnectionsAreCheap) {
  auto server = plain_server();
  std::vector<std::unique_ptr<H2Client>> clients;
  const auto add = [&](size_t count) {
    for (size_t i = 0; i < count; ++i) {
      clients.push_back(std::make_unique<H2Client>(server->port()));
      H2Client& client = *clients.back();
      client.request(1, "/test.Test/Stream");
      client.message(1, "x", false);
      ASSERT_EQ(client.expect(NGHTTP2_DATA).payload, grpc_message("x"));
    }
  };
  add(20);
  const size_t before = resident_kib();
  add(200);
  // Of the server and this client together.
  EXPECT_LT(resident_kib(), before + 200u * 64);
}

}  // namespace
}  // namespace keelson::transport
