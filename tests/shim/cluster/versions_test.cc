// Which version a cluster has by those of its members, as etcd's leader decides it.
#include "shim/cluster/versions.h"

#include <gtest/gtest.h>

#include "shim/cluster/version_watch.h"
#include "tests/support/page_client.h"

namespace keelson::cluster {
namespace {

using base::Version;
constexpr Version k35{3, 5}, k36{3, 6}, k37{3, 7}, k38{3, 8};

// Members with these servers; none is one that did not answer.
std::vector<MemberVersion> servers(std::initializer_list<std::optional<Version>> versions) {
  std::vector<MemberVersion> out;
  for (const auto& version : versions) out.push_back({MemberId(out.size() + 1), version, version});
  return out;
}

TEST(Versions, TheOldestMemberDecides) {
  EXPECT_EQ(next_version({}, {}, servers({k37, k36, k37})), k36);
  EXPECT_EQ(next_version({}, {}, servers({k37, std::nullopt})), (Version{3, 0}));
  EXPECT_EQ(next_version(Version{3, 0}, {}, servers({k37, k37})), k37);
  EXPECT_EQ(next_version(k35, {}, servers({k37, k38})), k37);
  // One that is not there may be older.
  EXPECT_EQ(next_version(k35, {}, servers({k37, std::nullopt})), std::nullopt);
  EXPECT_EQ(next_version(k37, {}, servers({k37, k37})), std::nullopt);
  EXPECT_EQ(next_version(k37, {}, servers({k36, k37})), std::nullopt);
  EXPECT_EQ(next_version(k37, {}, servers({Version{4, 0}})), std::nullopt);
}

TEST(Versions, Etcd36CanTakeOverAgain) {
  EXPECT_EQ(next_version(k36, {}, servers({k37})), std::nullopt);
  EXPECT_EQ(next_version(k36, {}, servers({k37, k37, k37})), std::nullopt);
}

TEST(Versions, AnUpgradeNeedsAllMembersAndYieldsToADowngrade) {
  EXPECT_EQ(next_version(k36, {}, servers({k37, k37}), true), k37);
  EXPECT_EQ(next_version(k36, {}, servers({k37, k36}), true), std::nullopt);
  EXPECT_EQ(next_version(k36, {}, servers({k37, std::nullopt}), true), std::nullopt);
  EXPECT_EQ(next_version(k36, {true, "3.6.0"}, servers({k37, k37}), true), std::nullopt);
}

// The cluster stayed at 3.6 after `downgrade cancel`.
TEST(Versions, ACancelledDowngradeRestoresTheVersion) {
  const model::Downgrade cancelled{false, "3.6.0"};
  EXPECT_EQ(next_version(k36, cancelled, servers({k37, k37})), k37);
  EXPECT_EQ(next_version(k36, cancelled, servers({k37, k36})), std::nullopt);
  EXPECT_EQ(next_version(k36, cancelled, servers({k37, std::nullopt})), std::nullopt);
  EXPECT_EQ(next_version(k37, cancelled, servers({k37, k37})), std::nullopt);
}

TEST(Versions, ADowngradeGoesToItsTargetOnly) {
  EXPECT_EQ(next_version(k37, {true, "3.6.0"}, servers({k37, k37})), k36);
  EXPECT_EQ(next_version(k36, {true, "3.6.0"}, servers({k37, k37})), std::nullopt);
  EXPECT_EQ(next_version(k37, {true, "3.5.0"}, servers({k37, k37})), std::nullopt);
  EXPECT_EQ(next_version(k37, {false, ""}, servers({k37, k37})), std::nullopt);
  EXPECT_TRUE(all_run(k36, servers({k36, k36})));
  EXPECT_FALSE(all_run(k36, servers({k36, k37})));
  EXPECT_FALSE(all_run(k36, servers({k36, std::nullopt})));
}

TEST(Versions, AMemberJoinsWhatItKnows) {
  EXPECT_TRUE(may_join(false, servers({k36, k37})));
  EXPECT_TRUE(may_join(false, servers({std::nullopt, k37})));
  EXPECT_FALSE(may_join(false, servers({k37, k38})));
  EXPECT_FALSE(may_join(false, servers({Version{2, 3}})));
  EXPECT_FALSE(may_join(false, servers({std::nullopt})));
  EXPECT_TRUE(may_join(true, servers({k38})));
  EXPECT_FALSE(may_join(true, servers({k37})));
  EXPECT_EQ(check_cluster_version("3.7.0"), absl::OkStatus());
  EXPECT_EQ(check_cluster_version(""), absl::OkStatus());
  EXPECT_NE(check_cluster_version("3.8.0"), absl::OkStatus());
}

TEST(Versions, AreAskedFor) {
  tests::PageClient client;
  client.page = [](const base::HttpRequest& request, const auto& respond) {
    EXPECT_EQ(request.path, "/version");
    respond({200, {}, R"({"etcdserver":"3.6.11","etcdcluster":"not_decided","storage":"3.6.0"})"});
  };
  const std::vector<model::Member> members = {{MemberId(2), "", {"http://two:2380"}, {}, false},
                                              {MemberId(3), "", {}, {}, false}};
  std::vector<MemberVersion> answers;
  ask_for_versions(client, members, std::chrono::seconds(1),
                   [&](std::vector<MemberVersion> got) { answers = std::move(got); });
  ASSERT_EQ(answers.size(), 2u);
  EXPECT_EQ(answers[0].member, MemberId(2));
  EXPECT_EQ(answers[0].server, k36);
  EXPECT_EQ(answers[0].cluster, std::nullopt);
  EXPECT_EQ(answers[1].server, std::nullopt);
}

}  // namespace
}  // namespace keelson::cluster
