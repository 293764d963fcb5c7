// Questions to whichever member answers.
#include "raft/peer/questions.h"

#include <gtest/gtest.h>

#include <future>

#include "tests/raft/peer/test_member.h"

namespace keelson::peer {
namespace {

base::HttpResult ask(TestMember& from, std::vector<std::string> urls, const std::string& path) {
  std::promise<base::HttpResult> result;
  Question request;
  request.path = path;
  ask_one_of(from.client(), std::move(urls), request,
             [&](base::HttpResult got) { result.set_value(std::move(got)); });
  return result.get_future().get();
}

TEST(PeerRequest, FailsOverToTheNextUrl) {
  TestMember a(1), b(2);
  a.view.state.error = "etcdserver: no leader";
  const std::string path = "/downgrade/enabled", nobody = "http://127.0.0.1:1";
  EXPECT_EQ(ask(a, {nobody, "wrong", a.url(), b.url()}, path).response.body, "false");
  EXPECT_EQ(ask(a, {b.url(), a.url()}, "/elsewhere").response.status, 404);
  EXPECT_EQ(ask(a, {nobody, a.url()}, path).response.status, 500);
  EXPECT_NE(ask(a, {a.url(), nobody}, path).error, "");
  EXPECT_EQ(ask(a, {}, path).error, "there is no peer URL");
  EXPECT_EQ(ask(a, {"wrong"}, path).error, "\"wrong\" is no peer URL");
}

}  // namespace
}  // namespace keelson::peer
