// When --force-new-cluster is refused, and when it must not be.
#include "shim/cluster/force_check.h"

#include <gtest/gtest.h>

#include <functional>

namespace keelson::cluster {
namespace {

// The other two of three voters serve, and have gone on without this member.
ForceVerdict verdict_with(const std::function<void(ForceEvidence&)>& change) {
  ForceEvidence evidence{.quorum = 2,
                         .running_voters = 2,
                         .peers_serve = true,
                         .dialled = true,
                         .own_revision = 10,
                         .peer_revision = 11};
  change(evidence);
  return judge_force(evidence);
}

TEST(ForceCheck, AQuorumWithLaterDataRefusesIt) {
  EXPECT_EQ(verdict_with([](auto&) {}), ForceVerdict::kRefuseBehind);
  EXPECT_EQ(verdict_with([](auto& seen) { seen.dialled = false; }), ForceVerdict::kRefuseBehind);
  EXPECT_EQ(verdict_with([](auto& seen) { seen.peers_serve = false; }),
            ForceVerdict::kRefuseBehind);
}

TEST(ForceCheck, AQuietQuorumRefusesItOnlyIfItsServiceWouldEnd) {
  for (const bool serve : {false, true}) {
    for (const bool dialled : {false, true}) {
      const ForceVerdict verdict = verdict_with([&](auto& seen) {
        seen.peer_revision = seen.own_revision;
        seen.peers_serve = serve;
        seen.dialled = dialled;
      });
      EXPECT_EQ(verdict, serve && dialled ? ForceVerdict::kRefuseEndsOthers : ForceVerdict::kAllow);
    }
  }
}

TEST(ForceCheck, ARecoveryIsAllowed) {
  EXPECT_EQ(verdict_with([](auto& seen) { seen.running_voters = 0; }), ForceVerdict::kAllow);
  EXPECT_EQ(verdict_with([](auto& seen) { seen.running_voters = 1; }), ForceVerdict::kAllow);
  EXPECT_EQ(verdict_with([](auto& seen) { seen.quorum = 3; }), ForceVerdict::kAllow);
  EXPECT_EQ(verdict_with([](auto& seen) { seen.peer_revision = 1; }), ForceVerdict::kAllow)
      << "the others have lost their data";
}

TEST(ForceCheck, ACopyBesideTheOriginalIsAllowed) {
  EXPECT_EQ(verdict_with([](auto& seen) { seen.original_runs = true; }), ForceVerdict::kAllow);
}

TEST(ForceCheck, AQuorumOfUnknownStateIsAskedAgain) {
  EXPECT_EQ(verdict_with([](auto& seen) { seen.running_voters = seen.starting_voters = 1; }),
            ForceVerdict::kAskAgain);
  EXPECT_EQ(verdict_with([](auto& seen) { seen.peer_revision.reset(); }), ForceVerdict::kAskAgain);
}

}  // namespace
}  // namespace keelson::cluster
