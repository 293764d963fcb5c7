// Reading the member lists that peers send to a starting member.
#include "shim/cluster/peer_reports.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace keelson::cluster {
namespace {

// Responds to every request at once with one member list.
class MemberListClient final : public base::HttpClient {
 public:
  explicit MemberListClient(std::string body) : body_(std::move(body)) {}

  void open(base::HttpAsk, const MakeReceiver& make) override {
    const std::unique_ptr<base::HttpReceiver> receiver = make(nullptr);
    receiver->on_head({200, {{"x-etcd-cluster-id", "c1"}}, ""});
    receiver->on_data(body_);
    receiver->on_end("");
  }

 private:
  const std::string body_;
};

PeerReports reports_for(const std::string& body) {
  MemberListClient client(body);
  model::Member peer;
  peer.peer_urls = {"http://127.0.0.1:1"};
  return fetch_peer_reports(client, {peer});
}

TEST(PeerReports, ListTheMembers) {
  const PeerReports found = reports_for(R"([{"id":7,"peerURLs":["http://b:1","http://a:1"]}])");
  EXPECT_THAT(found.errors, testing::IsEmpty());
  ASSERT_EQ(found.reports[0].members.size(), 1u);
  EXPECT_THAT(found.reports[0].members[0].peer_urls,
              testing::ElementsAre("http://a:1", "http://b:1"));
}

// Such a response overflowed the stack.
TEST(PeerReports, RejectDeepNesting) {
  const std::string nested = std::string(200'000, '[') + std::string(200'000, ']');
  EXPECT_THAT(reports_for(R"([{"id":7,"x":)" + nested + R"(,"name":"a"}])").errors,
              testing::ElementsAre(testing::HasSubstr("malformed entry")));
}

}  // namespace
}  // namespace keelson::cluster
