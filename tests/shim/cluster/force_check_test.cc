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

// Nobody serves, and so few voters respond.
ForceEvidence without_a_service(size_t running_voters, size_t starting_voters) {
  return {.quorum = 2, .running_voters = running_voters, .starting_voters = starting_voters};
}

TEST(ForceCheck, APeerThatServesProvesAQuorumOfChangedMembers) {
  EXPECT_EQ(verdict_with([](auto& seen) { seen.running_voters = 1; }), ForceVerdict::kRefuseBehind);
  EXPECT_EQ(verdict_with([](auto& seen) { seen.quorum = 3; }), ForceVerdict::kRefuseBehind);
}

TEST(ForceCheck, ARecoveryIsAllowed) {
  EXPECT_EQ(judge_force(without_a_service(0, 0)), ForceVerdict::kAllow);
  EXPECT_EQ(judge_force(without_a_service(1, 0)), ForceVerdict::kAllow);
  EXPECT_EQ(judge_force(without_a_service(0, 1)), ForceVerdict::kAllow);
  EXPECT_EQ(verdict_with([](auto& seen) { seen.peer_revision = 1; }), ForceVerdict::kAllow)
      << "the others have lost their data";
}

TEST(ForceCheck, ACopyBesideTheOriginalIsAllowed) {
  EXPECT_EQ(verdict_with([](auto& seen) { seen.original_runs = true; }), ForceVerdict::kAllow);
}

TEST(ForceCheck, AQuorumOfUnknownStateIsAskedAgain) {
  EXPECT_EQ(judge_force(without_a_service(1, 1)), ForceVerdict::kAskAgain);
  ForceEvidence first_to_boot = without_a_service(0, 0);
  first_to_boot.peers_may_boot = true;
  EXPECT_EQ(judge_force(first_to_boot), ForceVerdict::kAskAgain);
  EXPECT_EQ(verdict_with([](auto& seen) { seen.peer_revision.reset(); }), ForceVerdict::kAskAgain);
}

}  // namespace
}  // namespace keelson::cluster
