// A member with a wiped directory took its old ID and voted, and acknowledged writes were lost.
#include "backends/native/startup/bootstrap_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace keelson::native {
namespace {

using State = PeerReport::State;

constexpr backends::Identity kNewMember{ClusterId(9), MemberId(1)};

PeerReport peer_in(State state) {
  return {state, {}, {}};
}
PeerReport listing(MemberId id, bool started, ClusterId cluster = kNewMember.cluster) {
  PeerReport out{State::kRunning, cluster, {{id, "m", {"http://m:2380"}, {}, false}}};
  if (started) out.members[0].client_urls = {"http://m:2379"};
  return out;
}
absl::Status verdict(const std::vector<PeerReport>& peers) {
  return check_bootstrap(kNewMember, {}, peers);
}

TEST(BootstrapCheck, PassesWithAQuorumThatHasNotSeenTheMember) {
  EXPECT_TRUE(verdict({peer_in(State::kEmpty), {}}).ok());
  EXPECT_TRUE(verdict({{}, listing(kNewMember.member, false)}).ok());
}

TEST(BootstrapCheck, OnePeerThatHasSeenTheMemberIsEnoughToRefuse) {
  for (const PeerReport& first : {peer_in(State::kEmpty), listing(kNewMember.member, false)}) {
    const absl::Status status = verdict({first, listing(kNewMember.member, true)});
    EXPECT_TRUE(absl::IsFailedPrecondition(status));
    EXPECT_THAT(status.ToString(), testing::HasSubstr("member 1 has already been bootstrapped"));
  }
}

TEST(BootstrapCheck, WaitsWhileAnotherClusterHasAStartedMemberAtItsUrl) {
  const std::vector<std::string> urls{"http://m:2380"};
  const std::vector<PeerReport> peers{peer_in(State::kEmpty),
                                      listing(MemberId(2), true, ClusterId(8))};
  const absl::Status status = check_bootstrap(kNewMember, urls, peers);
  EXPECT_TRUE(absl::IsUnavailable(status));
  EXPECT_THAT(status.ToString(), testing::HasSubstr("member 2 has already been bootstrapped"));
  EXPECT_EQ(verdict({{}, listing(kNewMember.member, true, ClusterId(8))}),
            lost_data_error(kNewMember.member));
}

TEST(BootstrapCheck, RefusesARemovedMember) {
  EXPECT_THAT(verdict({peer_in(State::kEmpty), listing(MemberId(2), true)}).ToString(),
              testing::HasSubstr("was removed"));
}

TEST(BootstrapCheck, WaitsWhileThePeersCannotTell) {
  EXPECT_TRUE(absl::IsUnavailable(verdict({{}, {}})));
  EXPECT_TRUE(absl::IsUnavailable(verdict({peer_in(State::kEmpty), {}, {}})));
  EXPECT_TRUE(absl::IsUnavailable(verdict({peer_in(State::kEmpty), peer_in(State::kRecovering)})));
  EXPECT_TRUE(absl::IsUnavailable(verdict({{}, listing(kNewMember.member, false, ClusterId(8))})));
}

}  // namespace
}  // namespace keelson::native
