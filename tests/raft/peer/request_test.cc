// Requests that fail over between peer URLs.
#include "raft/peer/request.h"

#include <gtest/gtest.h>

#include <future>

#include "tests/raft/peer/closed_port.h"
#include "tests/raft/peer/test_member.h"

namespace keelson::peer {
namespace {

base::HttpResult ask(TestMember& from, std::vector<std::string> urls, const std::string& path) {
  std::promise<base::HttpResult> result;
  Request request;
  request.path = path;
  request_with_failover(from.network().client(), std::move(urls), request,
                        [&](base::HttpResult got) { result.set_value(std::move(got)); });
  return result.get_future().get();
}

TEST(PeerRequest, FailsOverToTheNextUrl) {
  const ClosedPort closed;
  TestMember a(1), b(2);
  a.view.state.error = "etcdserver: no leader";
  const std::string path = "/downgrade/enabled", nobody = closed.url();
  EXPECT_EQ(ask(a, {nobody, "wrong", a.url(), b.url()}, path).response.body, "false");
  EXPECT_EQ(ask(a, {b.url(), a.url()}, "/elsewhere").response.status, 404);
  EXPECT_EQ(ask(a, {nobody, a.url()}, path).response.status, 500);
  EXPECT_NE(ask(a, {a.url(), nobody}, path).error, "");
  EXPECT_EQ(ask(a, {}, path).error, "peer has no URL");
  EXPECT_EQ(ask(a, {"wrong"}, path).error, "\"wrong\" is not a valid peer URL");
}

// The first URL is that of a stranger, whose response would give it away.
TEST(PeerRequest, GoesFirstToTheUrlThatRaftUses) {
  TestMember a(1), b(2), stranger(3, ClusterId(0xc2));
  stranger.view.state.enabled = true;
  const std::vector<std::string> urls = {"http://127.0.0.1:0" + std::to_string(stranger.port()),
                                         b.url()};
  b.know(a);
  a.network().set_member(b.id(), urls);
  ASSERT_TRUE(tests::eventually([&] {
    return std::ranges::count(a.logger.messages(),
                              "established TCP streaming connection with remote peer") >= 2;
  }));
  a.network().set_member(b.id(), urls);  // as after any change of the membership
  EXPECT_EQ(ask(a, urls, "/downgrade/enabled").response.body, "false");
}

}  // namespace
}  // namespace keelson::peer
