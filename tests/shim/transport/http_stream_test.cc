// Requests that a server takes in pieces and answers in pieces, over HTTP/1.1 and HTTP/2.
#include <gtest/gtest.h>
#include <sys/socket.h>

#include <chrono>
#include <memory>
#include <string>

#include "tests/shim/transport/test_server.h"
#include "tests/support/eventually.h"

namespace keelson::transport {
namespace {

using std::chrono::milliseconds;

constexpr size_t kMebibyte = 1 << 20;
// What sockets on loopback and the session's own buffers may hold of a stream that nobody reads.
constexpr size_t kHeldOnTheWay = 16 * kMebibyte;

std::string head_of(const std::string& method, const std::string& path) {
  return method + " " + path + " HTTP/1.1\r\nHost: x\r\n";
}
std::string chunk(std::string_view bytes) {
  char size[20];
  snprintf(size, sizeof size, "%zx\r\n", bytes.size());
  return std::string(size).append(bytes) + "\r\n";
}

TEST(HttpStream, PiecesComeBackBeforeTheRequestIsWhole) {
  auto server = plain_server();
  RawClient client(server->port());
  client.write(head_of("POST", "/stream/echo") + "Transfer-Encoding: chunked\r\n\r\n");
  const std::string head = client.read_until("\r\n\r\n");
  EXPECT_TRUE(head.starts_with("HTTP/1.1 200 OK\r\n")) << head;
  EXPECT_NE(head.find("\r\nTransfer-Encoding: chunked\r\n"), std::string::npos);
  EXPECT_EQ(head.find("Content-Length"), std::string::npos);
  for (const std::string word : {"one", "two", "and three"}) {
    client.write(chunk(word));
    EXPECT_EQ(client.read(chunk(word).size()), chunk(word));
  }
  client.write("0\r\n\r\n");
  EXPECT_EQ(client.read(5), "0\r\n\r\n");
  // The connection goes on, with requests of both kinds.
  client.write(head_of("GET", "/whole") + "\r\n" + head_of("POST", "/stream/sink") +
               "Content-Length: 3\r\n\r\nabc" + head_of("GET", "/last") + "\r\n");
  EXPECT_TRUE(client.read_until("GET /whole? ").ends_with("GET /whole? "));
  EXPECT_TRUE(client.read_until("\r\n\r\n3").ends_with("\r\n\r\n3"));
  EXPECT_TRUE(client.read_until("GET /last? ").ends_with("GET /last? "));
  EXPECT_TRUE(server->streams().end()->wait_end());
  EXPECT_EQ(server->streams().end()->error, "");
}

TEST(HttpStream, AHeadDoesNotWaitForABody) {
  auto server = plain_server();
  RawClient client(server->port());
  client.write(head_of("GET", "/stream/open") + "\r\n");
  EXPECT_NE(client.read_until("\r\n\r\n").find("X-Peer: 127.0.0.1:"), std::string::npos);
  const auto end = server->streams().end();
  end->sender->send(base::Payload("late"));
  EXPECT_EQ(client.read(9), "4\r\nlate\r\n");
  end->sender->finish();
  end->sender->send(base::Payload("too late"));
  EXPECT_EQ(client.read(5), "0\r\n\r\n");
}

TEST(HttpStream, AnswersOfOtherShapes) {
  auto server = plain_server();
  RawClient client(server->port());
  // Known whole at once, it has a length.
  client.write(head_of("POST", "/stream/sink") + "Content-Length: 0\r\n\r\n");
  EXPECT_NE(client.read_until("\r\n\r\n0").find("\r\nContent-Length: 1\r\n"), std::string::npos);
  // No body, whatever is sent.
  client.write(head_of("HEAD", "/stream/sink") + "\r\n" + head_of("GET", "/next") + "\r\n");
  EXPECT_TRUE(client.read_until("\r\n\r\n").ends_with("\r\n\r\n"));
  EXPECT_EQ(client.read(15), "HTTP/1.1 200 OK");
  // An old client has no chunks: its body ends with the connection.
  RawClient old(server->port());
  old.write("GET /stream/flood?40 HTTP/1.0\r\nConnection: keep-alive\r\n\r\n");
  const std::string head = old.read_until("\r\n\r\n");
  EXPECT_NE(head.find("\r\nConnection: close\r\n"), std::string::npos) << head;
  bool closed = false;
  EXPECT_EQ(old.read_all(closed), std::string(40 << 16, 'f'));
  EXPECT_TRUE(closed);
}

TEST(HttpStream, ASlowReaderHoldsTheWriterBack) {
  auto server = plain_server();
  RawClient client(server->port());
  client.write(head_of("GET", "/stream/flood?1600") + "Connection: close\r\n\r\n");
  client.read_until("\r\n\r\n");
  const auto end = server->streams().end();
  server->run_io_loops();
  EXPECT_GE(end->sender->queued_bytes(), 64u << 10) << "it waits for the client";
  bool closed = false;
  EXPECT_GE(client.read_all(closed).size(), 100 * kMebibyte);
  EXPECT_TRUE(closed);
  EXPECT_TRUE(end->wait_end());
  EXPECT_LE(server->streams().most_queued, 2 * kMebibyte);
}

// The sender's head is known to promise more than any whole body may have.
TEST(HttpStream, ASlowReceiverHoldsTheClientBack) {
  auto server = plain_server();
  server->streams().pauses = true;
  RawClient client(server->port());
  const size_t size = 64 * kMebibyte;
  client.write(head_of("POST", "/stream/sink") + "Content-Length: " + std::to_string(size) +
               "\r\n\r\n");
  client.set_send_patience(milliseconds(300));
  const size_t taken = client.write_some(std::string(size, 'u'));
  EXPECT_LT(taken, kHeldOnTheWay);
  const auto end = server->streams().end();
  EXPECT_LT(end->bytes(), kMebibyte);
  end->pause(false);
  client.set_send_patience(milliseconds(5000));
  EXPECT_TRUE(client.write(std::string(size - taken, 'u')));
  EXPECT_TRUE(client.read_until(std::to_string(size)).ends_with(std::to_string(size)));
  EXPECT_LT(end->largest, kMebibyte) << "it comes in pieces";
}

TEST(HttpStream, AClientThatGoesEndsTheExchange) {
  auto server = plain_server();
  auto client = std::make_unique<RawClient>(server->port());
  client->write(head_of("GET", "/stream/open") + "\r\n");
  client->read_until("\r\n\r\n");
  const auto end = server->streams().end();
  client.reset();
  EXPECT_TRUE(end->wait_end());
  EXPECT_EQ(end->error, "client disconnected");
  EXPECT_TRUE(end->whole) << "its request was";
}

TEST(HttpStream, HalfABodyIsNoBody) {
  auto server = plain_server();
  const std::string bodies[] = {
      "Content-Length: 10\r\n\r\nhalf",
      "Transfer-Encoding: chunked\r\n\r\n",
      "Transfer-Encoding: chunked\r\n\r\n8\r\nhalf",
      "Transfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n",
      "Transfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n0\r\n",
  };
  for (size_t i = 0; i < std::size(bodies); ++i) {
    RawClient client(server->port());
    client.write(head_of("POST", "/stream/sink") + bodies[i]);
    client.half_close();
    const auto end = server->streams().end(i);
    EXPECT_TRUE(end->wait_end());
    EXPECT_FALSE(end->whole) << bodies[i];
    EXPECT_NE(end->error, "");
    bool closed = false;
    EXPECT_EQ(client.read_all(closed), "") << "it is not answered";
  }
}

TEST(HttpStream, BrokenChunksAreRefused) {
  auto server = plain_server();
  RawClient client(server->port());
  client.write(head_of("POST", "/stream/sink") + "Transfer-Encoding: chunked\r\n\r\n3\r\nabcd\r\n");
  EXPECT_EQ(client.read_until("\r\n"), "HTTP/1.1 400 Bad Request\r\n");
  EXPECT_TRUE(server->streams().end()->wait_end());
  EXPECT_EQ(server->streams().end()->error, "malformed chunk");
}

// Whoever cancels has not said all: without its last chunk the answer is an error to the client.
TEST(HttpStream, ACancelledAnswerIsNeverWhole) {
  auto server = plain_server();
  RawClient client(server->port());
  client.write(head_of("GET", "/stream/open") + "\r\n");
  client.read_until("\r\n\r\n");
  const auto end = server->streams().end();
  end->sender->send(base::Payload("part"));
  EXPECT_EQ(client.read(9), "4\r\npart\r\n");
  end->sender->cancel();
  bool closed = false;
  EXPECT_EQ(client.read_all(closed), "");
  EXPECT_TRUE(closed);
  EXPECT_TRUE(end->wait_end());
  EXPECT_EQ(end->error, "cancelled");
}

// A refusal need not wait for gigabytes; the client reads it though it still sends.
TEST(HttpStream, AnAnswerBeforeTheRequestIsWhole) {
  auto server = plain_server();
  RawClient client(server->port());
  client.write(head_of("POST", "/stream/refuse") + "Content-Length: 99999999999\r\n\r\nsome");
  const std::string head = client.read_until("\r\n\r\n");
  EXPECT_TRUE(head.starts_with("HTTP/1.1 409 Conflict\r\n")) << head;
  EXPECT_NE(head.find("\r\nConnection: close\r\n"), std::string::npos);
  bool closed = false;
  EXPECT_EQ(client.read_all(closed), "no");
  EXPECT_TRUE(closed);
}

TEST(HttpStream, PatienceEnds) {
  auto server = plain_server();
  RawClient silent(server->port());
  silent.write(head_of("POST", "/stream/hand") + "Content-Length: 10\r\n\r\nhalf");
  auto end = server->streams().end(0);
  std::static_pointer_cast<base::HttpAnswer>(end->sender)->set_patience({milliseconds(50), {}});
  EXPECT_TRUE(end->wait_end());
  EXPECT_EQ(end->error, "read timed out");

  RawClient stuck(server->port());
  stuck.write(head_of("GET", "/stream/flood?1600") + "\r\n");
  end = server->streams().end(1);
  std::static_pointer_cast<base::HttpAnswer>(end->sender)->set_patience({{}, milliseconds(50)});
  EXPECT_TRUE(end->wait_end());
  EXPECT_EQ(end->error, "write timed out");
}

TEST(HttpStream, ReleasesWhatItHasSent) {
  auto server = plain_server();
  RawClient client(server->port());
  client.write(head_of("GET", "/stream/open") + "\r\n");
  ASSERT_TRUE(client.read_until("\r\n\r\n").starts_with("HTTP/1.1 200"));
  const auto bytes = std::make_shared<const std::string>(8192, 'x');
  base::Payload payload;
  payload.share(bytes);
  server->streams().end()->sender->send(std::move(payload));
  EXPECT_TRUE(client.read(chunk(*bytes).size()) == chunk(*bytes));
  EXPECT_TRUE(tests::eventually([&] { return bytes.use_count() == 1; }));
}

TEST(HttpStream, AServerThatEndsEndsThem) {
  auto server = plain_server();
  RawClient open(server->port()), unanswered(server->port());
  open.write(head_of("GET", "/stream/open") + "\r\n");
  open.read_until("\r\n\r\n");
  unanswered.write(head_of("GET", "/stream/hand") + "\r\n");
  const auto end = server->streams().end(1);
  server->server().drain(milliseconds(50));
  bool closed = false;
  EXPECT_EQ(open.read_all(closed), "");
  EXPECT_TRUE(closed);
  EXPECT_EQ(unanswered.read_until("\r\n"), "HTTP/1.1 503 Service Unavailable\r\n");
  EXPECT_TRUE(end->ended && server->streams().end(0)->ended) << "before drain() returned";
}

TEST(HttpStream, AStoppingServerSkipsAConnectionThatHasJustClosed) {
  auto server = plain_server();
  RawClient client(server->port());
  client.write(head_of("GET", "/stream/stop") + "\r\n");
  const auto end = server->streams().end();
  EXPECT_TRUE(end->wait_end());
  EXPECT_EQ(end->error, "cancelled");
  server->run_io_loops(2);
}

H2Client::Headers h2_head(const std::string& path) {
  return {{":method", "POST"}, {":scheme", "http"}, {":path", path}, {":authority", "x"}};
}

TEST(HttpStream, Http2PiecesComeBackBeforeTheRequestIsWhole) {
  auto server = plain_server();
  H2Client client(server->port());
  client.send(NGHTTP2_HEADERS, 4, 1, H2Client::encode(h2_head("/stream/echo")));
  EXPECT_EQ(client.expect(NGHTTP2_HEADERS).flags & 1, 0) << "not the end";
  for (const std::string word : {"one", "two"}) {
    client.send(NGHTTP2_DATA, 0, 1, word);
    EXPECT_EQ(client.expect(NGHTTP2_DATA).payload, word);
  }
  client.send(NGHTTP2_DATA, 1, 1, "");
  EXPECT_EQ(client.expect(NGHTTP2_DATA).flags & 1, 1);
  EXPECT_TRUE(server->streams().end()->wait_end());
  EXPECT_EQ(server->streams().end()->error, "");
}

TEST(HttpStream, Http2WindowsHoldBothSidesBack) {
  auto server = plain_server();
  H2Client client(server->port());
  // The client's window for us is HTTP/2's first one.
  client.send(NGHTTP2_HEADERS, 5, 1, H2Client::encode(h2_head("/stream/flood?64")));
  const auto flood = server->streams().end(0);
  server->run_io_loops();
  EXPECT_GE(flood->sender->queued_bytes(), 64u << 10);
  EXPECT_EQ(client.answer(1).body.size(), 4 * kMebibyte);
  EXPECT_LE(server->streams().most_queued, 2 * kMebibyte);
  // Ours for the client is as small, and grows with what the receiver takes.
  server->streams().pauses = true;
  client.send(NGHTTP2_HEADERS, 4, 3, H2Client::encode(h2_head("/stream/sink")));
  const std::string part(16 << 10, 'u');
  for (int i = 0; i < 4; ++i)
    client.send(NGHTTP2_DATA, 0, 3, i == 3 ? part.substr(1) : part);  // 65535 bytes
  const auto sink = server->streams().end(1);
  server->run_io_loops();
  EXPECT_LE(sink->bytes(), part.size());
  sink->pause(false);
  Frame more;
  do more = client.expect(NGHTTP2_WINDOW_UPDATE);
  while (more.type == NGHTTP2_WINDOW_UPDATE && more.id != 3);
  EXPECT_EQ(more.id, 3);
  client.send(NGHTTP2_DATA, 1, 3, "end");
  EXPECT_EQ(client.answer(3).body, "65538");
}

TEST(HttpStream, Http2AClientThatResetsEndsTheExchange) {
  auto server = plain_server();
  H2Client client(server->port());
  client.send(NGHTTP2_HEADERS, 4, 1, H2Client::encode(h2_head("/stream/open")));
  client.expect(NGHTTP2_HEADERS);
  client.send(NGHTTP2_RST_STREAM, 0, 1, std::string("\0\0\0\x08", 4));
  const auto end = server->streams().end();
  EXPECT_TRUE(end->wait_end());
  EXPECT_EQ(end->error, "client disconnected");
  EXPECT_FALSE(end->whole);
  // The other way round.
  client.send(NGHTTP2_HEADERS, 4, 3, H2Client::encode(h2_head("/stream/open")));
  server->streams().end(1)->sender->cancel();
  EXPECT_EQ(client.expect(NGHTTP2_RST_STREAM).u32(0), 8u);
  // The connection goes on.
  client.unary(5, "/test.Test/Echo", "still here");
  EXPECT_EQ(client.answer(5).body, grpc_message("still here"));
}

}  // namespace
}  // namespace keelson::transport
