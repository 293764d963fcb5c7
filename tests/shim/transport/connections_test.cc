// How long connections stay: silent ones, slow ones, and those above the bound.
#include <gtest/gtest.h>

#include <chrono>

#include "tests/shim/transport/certificates.h"
#include "tests/shim/transport/test_server.h"

namespace keelson::transport {
namespace {

using std::chrono::milliseconds;

bool closed(RawClient& client) {
  bool out = false;
  client.read_all(out);
  return out;
}

class Connections : public ::testing::Test {
 protected:
  TlsOptions tls() const {
    TlsOptions out;
    out.cert_file = certificate_.cert_file;
    out.key_file = certificate_.key_file;
    return out;
  }

 private:
  const ScratchFolder folder_;
  const Certificate certificate_{folder_.path(), "server", {"server", {"localhost"}}};
};

// Clients and load balancers open connections ahead of need. They were cut after ten seconds, as if
// their handshake had not ended.
TEST_F(Connections, MayBeSilentBeforeTheirFirstRequest) {
  ServerOptions options;
  options.handshake_timeout = milliseconds(60);
  TestServer server(options);
  ASSERT_EQ(server.listen(), "");
  server.start();
  H2Client plain(server.port(0), false);
  RawClient http(server.port(0));
  RawClient younger(server.port(0));
  younger.write("GET / HT");
  EXPECT_TRUE(closed(younger)) << "which proves that the timeout has been checked";
  plain.raw().write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
  plain.send(NGHTTP2_SETTINGS, 0, 0, "");
  plain.unary(1, "/test.Test/Echo", "at last");
  EXPECT_EQ(plain.answer(1).body, grpc_message("at last"));
  http.write("GET / HTTP/1.0\r\n\r\n");
  EXPECT_FALSE(http.read_until("GET /?").empty());
}

TEST_F(Connections, WhatHasBegunMustComeToItsEnd) {
  ServerOptions options;
  options.tls_handshake_timeout = options.handshake_timeout = milliseconds(60);
  TestServer server(options);
  ASSERT_EQ(server.listen(), "");
  ASSERT_EQ(server.listen(true, tls()), "");
  server.start();
  for (const std::string begin : {"PRI * HT", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "GET / HT"}) {
    RawClient client(server.port(0));
    client.write(begin);
    EXPECT_TRUE(closed(client)) << begin;
  }
  RawClient hello(server.port(1));
  hello.write("\x16\x03\x01");
  EXPECT_TRUE(closed(hello));
  RawClient silent(server.port(1));
  EXPECT_TRUE(closed(silent));
}

// At the bound the connection that has been idle for longest makes room; one with a call under way
// does not.
TEST_F(Connections, IdleOnesMakeRoom) {
  ServerOptions options;
  options.max_connections = 3;
  auto server = plain_server(options);
  RawClient silent(server->port());
  H2Client busy(server->port()), idle(server->port());
  busy.request(1, "/test.Test/Stream");
  busy.message(1, "x", false);
  ASSERT_EQ(busy.expect(NGHTTP2_DATA).type, NGHTTP2_DATA);
  idle.unary(1, "/test.Test/Echo", "");
  idle.answer(1);
  H2Client fourth(server->port());
  fourth.request(1, "/test.Test/Stream");
  fourth.message(1, "x", false);
  EXPECT_EQ(fourth.expect(NGHTTP2_DATA).payload, grpc_message("x"));
  EXPECT_TRUE(closed(silent));
  // Told that nothing was begun for it, its client may repeat what was on the way.
  H2Client fifth(server->port());
  fifth.request(1, "/test.Test/Stream");
  fifth.message(1, "x", false);
  EXPECT_EQ(fifth.expect(NGHTTP2_DATA).payload, grpc_message("x"));
  const Frame goaway = idle.expect(NGHTTP2_GOAWAY);
  EXPECT_EQ(goaway.u32(0), 1U);
  EXPECT_EQ(goaway.u32(4), uint32_t{NGHTTP2_NO_ERROR});
  EXPECT_TRUE(closed(idle.raw()));
  // All are in use: the sixth is closed.
  RawClient sixth(server->port());
  EXPECT_TRUE(closed(sixth));
  busy.message(1, "still here", false);
  EXPECT_EQ(busy.expect(NGHTTP2_DATA).payload, grpc_message("still here"));
}

// One program's huge token ended the connection that it shared with others' watches.
TEST_F(Connections, LargeMetadataIsOneCallsAffair) {
  auto server = plain_server();
  H2Client client(server->port());
  client.request(1, "/test.Test/Stream");
  int32_t id = 1;
  for (const size_t kb : {10, 60, 200, 900}) {
    const std::string token(kb << 10, 't');
    client.unary(id += 2, "/test.Test/Echo", "served", {{"token", token}});
    EXPECT_EQ(client.answer(id).body, grpc_message("served")) << kb;
  }
  // More than etcd takes. What the block adds to the table counts for the next one.
  std::string block = H2Client::encode(H2Client::grpc_headers("/test.Test/Metadata"));
  block +=
      "\x40\x03"
      "ask\x04"
      "kept" +
      H2Client::encode({{"x", std::string(1'500'000, 'x')}});
  client.raw().write(H2Client::head_frames(id += 2, block, false));
  const auto refused = client.answer(id);
  EXPECT_EQ(refused.header(":status"), "431");
  EXPECT_EQ(refused.trailer("grpc-status"), "8");
  client.send(NGHTTP2_HEADERS, 4, id += 2,
              H2Client::encode(H2Client::grpc_headers("/test.Test/Metadata")) + "\xbe");
  client.message(id, "", true);
  EXPECT_EQ(client.answer(id).body, grpc_message("kept"));
  client.message(1, "the watch", false);
  EXPECT_EQ(client.expect(NGHTTP2_DATA).payload, grpc_message("the watch"));
}

}  // namespace
}  // namespace keelson::transport
