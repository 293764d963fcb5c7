// The known ways to misuse HTTP/2, against a server of the test's own: each costs a bounded share
// of its work and memory, and other clients do not notice.
#include <gtest/gtest.h>

#include <chrono>
#include <thread>

#include "tests/shim/transport/test_server.h"
#include "tests/support/sanitizer.h"

namespace keelson::transport {
namespace {

using std::chrono::milliseconds;

constexpr std::string_view kCancel("\0\0\0\x08", 4);

size_t resident_mib() {
  return tests::resident_bytes() >> 20;
}

void expect_served(TestServer& server) {
  H2Client other(server.port());
  for (int32_t id = 1; id < 20; id += 2) {
    other.unary(id, "/test.Test/Echo", "alive");
    ASSERT_EQ(other.answer(id).body, grpc_message("alive"));
  }
}

// Writes `frames` again and again. Gives how many bytes the server took of 200 MiB in two seconds.
size_t flood(H2Client& client, const std::string& frames) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(2);
  client.raw().set_send_patience(milliseconds(200));
  size_t taken = 0;
  for (size_t at = 0; taken < 200 << 20 && std::chrono::steady_clock::now() < end;) {
    const size_t n = client.raw().write_some(std::string_view(frames).substr(at));
    taken += n;
    at = (at + n) % frames.size();
  }
  return taken;
}

std::string repeat(const std::string& frame) {
  std::string out;
  while (out.size() < 1 << 20) out += frame;
  return out;
}

// Whoever sends them is read more slowly, and keeps the connection: a million at once and a million
// a second cost a tenth of a core.
TEST(Misuse, FloodsOfFramesThatDoNothing) {
  const std::string head = H2Client::encode(H2Client::grpc_headers("/test.Test/Stream"));
  const std::string open = frame_bytes(NGHTTP2_HEADERS, 4, 1, head);
  const std::string begun = frame_bytes(NGHTTP2_HEADERS, 0, 1, head);
  const struct {
    std::string name, before, frame;
  } floods[] = {
      {"SETTINGS", open, frame_bytes(NGHTTP2_SETTINGS, 0, 0, "")},
      {"PRIORITY", open, frame_bytes(NGHTTP2_PRIORITY, 0, 1, std::string("\0\0\0\x03\x10", 5))},
      {"empty DATA", open, frame_bytes(NGHTTP2_DATA, 0, 1, "")},
      {"empty CONTINUATION", begun, frame_bytes(NGHTTP2_CONTINUATION, 0, 1, "")},
      {"unknown", open, frame_bytes(0x77, 0, 0, "")},
  };
  for (const auto& [name, before, frame] : floods) {
    SCOPED_TRACE(name);
    auto server = plain_server();
    H2Client client(server->port());
    client.raw().write(before);
    const size_t memory = resident_mib();
    EXPECT_LT(flood(client, repeat(frame)), 100U << 20);
    expect_served(*server);
    EXPECT_LT(resident_mib(), memory + 16);
  }
}

// Calls that are begun and ended at once make the server work for nobody.
TEST(Misuse, RapidResets) {
  auto server = plain_server();
  H2Client client(server->port());
  const std::string head =
      H2Client::encode(H2Client::grpc_headers("/test.Test/Stream", {{"x", std::string(500, 'x')}}));
  const auto calls = [&](int32_t from, int32_t to) {
    std::string out;
    for (int32_t id = from; id < to; id += 2)
      out += frame_bytes(NGHTTP2_HEADERS, 4, id, head) +
             frame_bytes(NGHTTP2_RST_STREAM, 0, id, kCancel);
    return out;
  };
  // What an overloaded server's clients do when their time is up: some wait a little, none is lost.
  client.raw().write(calls(1, 24'001));
  client.unary(24'001, "/test.Test/Echo", "alive");
  EXPECT_EQ(client.answer(24'001).body, grpc_message("alive"));
  const size_t memory = resident_mib();
  const int before = server->seen().opened;
  const auto start = std::chrono::steady_clock::now();
  client.raw().set_send_patience(milliseconds(200));
  for (int32_t id = 24'003; id < 1'000'000; id += 2000) {
    if (!client.raw().write(calls(id, id + 2000))) break;
    if (std::chrono::steady_clock::now() - start > std::chrono::seconds(2)) break;
  }
  expect_served(*server);
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - start;
  EXPECT_LT(server->seen().opened - before, 10'000 + 12'000 * took.count());
  EXPECT_LT(resident_mib(), memory + 32);
}

TEST(Misuse, HeadersWithoutAnEnd) {
  auto server = plain_server();
  H2Client client(server->port());
  client.send(NGHTTP2_HEADERS, 0, 1, H2Client::encode(H2Client::grpc_headers("/test.Test/Echo")));
  bool alive = true;
  for (int i = 0; i < 10000 && alive; ++i)
    alive = client.send(NGHTTP2_CONTINUATION, 0, 1,
                        H2Client::encode({{"x-" + std::to_string(i), std::string(1000, 'c')}}));
  bool closed = false;
  client.raw().read_all(closed);
  EXPECT_TRUE(closed);
}

// Many connections with a long header block each, of which the end does not come.
TEST(Misuse, TrickledHeaders) {
  ServerOptions options;
  options.max_held_bytes = 8 << 20;
  auto server = plain_server(options);
  const size_t memory = resident_mib();
  const std::string part =
      frame_bytes(NGHTTP2_CONTINUATION, 0, 1, H2Client::encode({{"x", std::string(16'000, 'c')}}));
  std::vector<std::unique_ptr<H2Client>> clients;
  for (int n = 0; n < 60; ++n) {
    H2Client& client = *clients.emplace_back(std::make_unique<H2Client>(server->port()));
    client.send(NGHTTP2_HEADERS, 0, 1, H2Client::encode(H2Client::grpc_headers("/test.Test/Echo")));
    for (int i = 0; i < 60; ++i) client.raw().write(part);
  }
  expect_served(*server);
  EXPECT_LT(resident_mib(), memory + 40) << "60 MB were sent";
  clients.clear();
  H2Client after(server->port());
  after.unary(1, "/test.Test/Echo", "room", {{"token", std::string(200'000, 't')}});
  EXPECT_EQ(after.answer(1).body, grpc_message("room"));
}

// A byte of a header block can stand for 4 KB out of the table.
TEST(Misuse, HeaderBombsAreRefusedAndTheConnectionLives) {
  auto server = plain_server();
  H2Client client(server->port());
  std::string block = H2Client::encode(H2Client::grpc_headers("/test.Test/Echo"));
  std::string entry(
      "\x40\x03"
      "x-a\x7f",
      6);
  for (size_t rest = 3800 - 127;; rest >>= 7) {
    entry.push_back(static_cast<char>(rest >= 128 ? rest % 128 + 128 : rest));
    if (rest < 128) break;
  }
  block += entry + std::string(3800, 'b') + std::string(10'000, '\xbe');  // 38 MB
  const size_t memory = resident_mib();
  client.send(NGHTTP2_HEADERS, 5, 1, block);
  const auto answer = client.answer(1);
  EXPECT_EQ(answer.header(":status"), "431");
  EXPECT_EQ(answer.trailer("grpc-status"), "8");
  EXPECT_LT(resident_mib(), memory + 8);
  client.unary(3, "/test.Test/Echo", "alive");
  EXPECT_EQ(client.answer(3).body, grpc_message("alive"));
}

// An answer that is taken byte by byte comes whole, and holds up nobody.
TEST(Misuse, TinyWindows) {
  auto server = plain_server();
  H2Client client(server->port());
  client.send(NGHTTP2_SETTINGS, 0, 0, std::string_view("\0\x04\0\0\0\x01", 6));
  client.unary(1, "/test.Test/Echo", std::string(300, 't'));
  EXPECT_EQ(client.answer(1).body, grpc_message(std::string(300, 't')));
  const size_t memory = resident_mib();
  for (int32_t id = 3; id < 4003; id += 2) client.unary(id, "/test.Test/Flood", "1000");
  expect_served(*server);
  EXPECT_LT(resident_mib(), memory + 300) << "streams of 64 MB each";
}

}  // namespace
}  // namespace keelson::transport
