// A member that does not lead asks the one that does to promote a learner.
#include "shim/cluster/promotion.h"

#include <gtest/gtest.h>

#include "shim/os/system.h"
#include "tests/backends/state/store/harness.h"
#include "tests/support/members_log.h"
#include "tests/support/page_client.h"

namespace keelson::cluster {
namespace {

using model::Error;
using store::Awaited;
using store::Harness;
using ChangeKind = model::MembershipChange::Kind;

class PromotionTest : public testing::Test {
 protected:
  PromotionTest() : leader_(log_, options()) {}
  void SetUp() override {
    leader_.start();
    client_.page = promotion_handler(
        leader_.store(), leader_.running->cluster(),
        [](const std::string& token, base::Done<Error> done) {
          std::move(done)(token == "valid" ? Error::kNone : Error::kInvalidAuthToken);
        });
    Awaited<model::MembersReply> added;
    leader_.running->cluster().change_members(
        {ChangeKind::kAddLearner, {}, {"http://two:2380"}, "", {}}, added.done());
    ASSERT_EQ(added.get().added.id, MemberId(2));
  }
  static store::StoreOptions options() {
    store::StoreOptions out = store::plain_options();
    out.members.make_id = [](const auto&, int64_t) { return MemberId(2); };
    return out;
  }
  Error promote(uint64_t learner, const std::string& token = "") {
    Awaited<Error> answer;
    forward_promotion(client_, {MemberId(1), "m1", {"http://one:2380"}, {}, false},
                      {ChangeKind::kPromote, MemberId(learner), {}, "", {}, token}, answer.done());
    return answer.get();
  }
  base::HttpResponse ask(const std::string& method, const std::string& path) {
    base::HttpRequest request;
    request.method = method;
    request.path = path;
    Awaited<base::HttpResponse> answer;
    const auto done = std::make_shared<base::Done<base::HttpResponse>>(answer.done());
    client_.page(std::move(request),
                 [done](base::HttpResponse got) { std::move (*done)(std::move(got)); });
    return answer.get();
  }

  tests::MembersLog log_;
  Harness leader_;
  tests::PageClient client_;
};

TEST_F(PromotionTest, TheLeaderDecides) {
  log_.view.matches = {{MemberId(1), Index(10)}, {MemberId(2), Index(1)}};
  EXPECT_EQ(promote(2), Error::kLearnerNotReady);
  EXPECT_EQ(promote(3), Error::kMemberNotFound);
  EXPECT_EQ(promote(1), Error::kMemberNotLearner);
  log_.view.matches[MemberId(2)] = Index(10);
  EXPECT_EQ(promote(2), Error::kNone);
  EXPECT_FALSE(leader_.running->cluster().members().back().is_learner);
  EXPECT_EQ(client_.asked.back(), "POST one/members/promote/2");
}

TEST_F(PromotionTest, WhoLeadsNoMoreSendsNobodyOn) {
  log_.lead(MemberId(2));
  EXPECT_EQ(promote(2), Error::kUnhealthy);
  client_.page = nullptr;
  EXPECT_EQ(promote(2), Error::kUnhealthy);
}

TEST_F(PromotionTest, ThePageIsEtcds) {
  log_.view.matches = {{MemberId(1), Index(10)}, {MemberId(2), Index(10)}};
  EXPECT_EQ(ask("GET", "/members/promote/2").status, 405);
  EXPECT_EQ(ask("POST", "/elsewhere").status, 404);
  EXPECT_EQ(ask("POST", "/members/promote/x").body, "member x not found in cluster\n");
  EXPECT_EQ(ask("POST", "/members/promote/3").body, "membership: ID not found\n");
  const base::HttpResponse promoted = ask("POST", "/members/promote/2");
  EXPECT_EQ(promoted.status, 200);
  EXPECT_EQ(promoted.body,
            R"([{"id":1,"peerURLs":["http://one:2380"],"name":"m1",)"
            R"("clientURLs":["http://127.0.0.1:2379"]},{"id":2,"peerURLs":["http://two:2380"]}])"
            "\n");
  EXPECT_EQ(promoted.headers.back(),
            (std::pair<std::string, std::string>("x-etcd-cluster-id", "c1")));
  EXPECT_EQ(ask("POST", "/members/promote/2").body,
            "membership: can only promote a learner member\n");
}

TEST_F(PromotionTest, NeedsTheClientsTokenWhileAuthIsEnabled) {
  using AuthKind = model::AuthRequest::Kind;
  for (const model::AuthRequest& request : {model::AuthRequest{AuthKind::kUserAdd, "\n\4root"},
                                            {AuthKind::kUserGrantRole, "\n\4root\22\4root"},
                                            {AuthKind::kEnable, ""}}) {
    ASSERT_EQ(leader_.propose(store::command_of(request)).get().error, Error::kNone);
  }
  EXPECT_EQ(promote(7), Error::kUnhealthy);
  EXPECT_EQ(promote(7, "invalid"), Error::kUnhealthy);
  EXPECT_EQ(promote(7, "valid"), Error::kMemberNotFound);
}

}  // namespace
}  // namespace keelson::cluster
