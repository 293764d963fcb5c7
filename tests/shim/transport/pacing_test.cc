// What ends the pauses of a paced response. Otherwise it would outlast the deadlines here.
#include <gtest/gtest.h>

#include <chrono>
#include <thread>

#include "tests/shim/transport/test_server.h"

namespace keelson::transport {
namespace {

class Pacing : public testing::Test {
 protected:
  static ServerOptions options() {
    ServerOptions out;
    out.max_unsent_each = 1 << 20;
    out.max_message_bytes = 8 << 20;  // larger responses count as lists
    return out;
  }
  // Starts stream 1, which flow control never stops.
  void start_paced(const char* mebibytes) {
    client_.unary(1, "/test.Test/Paced", mebibytes);
    for (const int32_t id : {0, 1}) client_.send(NGHTTP2_WINDOW_UPDATE, 0, id, "\x10\x10\x10\x10");
  }
  std::string status_of(int32_t id) { return client_.answer(id).trailer("grpc-status"); }

  const H2Client::Headers deadline_ = {{"grpc-timeout", "8S"}};
  const std::unique_ptr<TestServer> server_ = plain_server(options());
  H2Client client_{server_->port()};
};

TEST_F(Pacing, EndsForASmallCallThatWaits) {
  start_paced("4");
  client_.unary(3, "/test.Test/Echo", "small", deadline_);
  EXPECT_EQ(status_of(3), "0");
}

TEST_F(Pacing, EndsBeforeTheDeadlineOfAListThatWaits) {
  start_paced("9");
  client_.unary(3, "/test.Test/Huge", "0", deadline_);
  EXPECT_EQ(status_of(3), "0");
}

TEST_F(Pacing, EndsWhenTheServerStops) {
  start_paced("4");
  while (server_->seen().lists == 0) std::this_thread::yield();
  const std::jthread drain([this] { server_->server().drain(std::chrono::seconds(8)); });
  EXPECT_EQ(status_of(1), "0");
  client_.raw().half_close();
}

}  // namespace
}  // namespace keelson::transport
