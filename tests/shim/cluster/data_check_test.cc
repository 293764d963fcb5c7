// What a comparison of two members' data shows, and what a restored member makes of it.
#include "shim/cluster/data_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>

#include "api/base/status.h"

namespace keelson::cluster {
namespace {

// Clients wrote and compacted while two members with the same data were compared.
Agreement agreement_after(const std::function<void(DataObservation&)>& change) {
  model::HashReply hash;
  hash.revision = hash.hash_revision = 15;
  hash.compact_revision = 7;
  hash.hash = 1234;
  DataObservation seen{.before = {10, 5}, .after = {20, 9}, .theirs = {hash}, .own = hash};
  change(seen);
  return judge_data(seen).agreement;
}

TEST(DataComparison, WritesAndCompactionsInBetweenAreNoDifference) {
  EXPECT_EQ(agreement_after([](auto&) {}), Agreement::kSame);
  EXPECT_EQ(agreement_after([](auto& seen) {
              seen.before = seen.after = {15, 7};
            }),
            Agreement::kSame);
}

TEST(DataComparison, AuthCountsIfThePeerTellsItAndItHasNotChanged) {
  const auto with_auth = [](const char* before, const char* theirs, const char* after) {
    return agreement_after([=](auto& seen) {
      seen.before.auth = before;
      seen.theirs.auth_summary = theirs;
      seen.after.auth = after;
    });
  };
  EXPECT_EQ(with_auth("a", "a", "a"), Agreement::kSame);
  EXPECT_EQ(with_auth("a", "", "b"), Agreement::kSame);
  EXPECT_EQ(with_auth("a", "b", "c"), Agreement::kUnknown);
  EXPECT_EQ(with_auth("a", "b", "a"), Agreement::kDifferent);
}

TEST(DataComparison, ACompactionAtZeroEqualsNone) {
  const auto one_remembers_it = [](auto& seen) {
    seen.before.compacted = seen.after.compacted = seen.own->compact_revision = 0;
    seen.theirs.compact_revision = -1;
  };
  EXPECT_EQ(agreement_after(one_remembers_it), Agreement::kSame);
}

TEST(DataComparison, HashesOfOtherRowsSayNothing) {
  const auto own_compacted_later = [](auto& seen) {
    seen.own->compact_revision = 9;
    seen.own->hash = 1;
  };
  const auto own_of_a_later_revision = [](auto& seen) {
    seen.own->hash_revision = 16;
    seen.own->hash = 1;
  };
  const auto theirs_of_an_old_compaction = [](auto& seen) {
    seen.theirs.hash_revision = 0;
    seen.theirs.compact_revision = -1;
  };
  EXPECT_EQ(agreement_after(own_compacted_later), Agreement::kUnknown);
  EXPECT_EQ(agreement_after(own_of_a_later_revision), Agreement::kUnknown);
  EXPECT_EQ(agreement_after(theirs_of_an_old_compaction), Agreement::kUnknown);
  EXPECT_EQ(agreement_after([](auto& seen) { seen.own.reset(); }), Agreement::kUnknown);
}

TEST(DataComparison, AnotherHashOrRevisionIsADifference) {
  constexpr Agreement kDifferent = Agreement::kDifferent;
  EXPECT_EQ(agreement_after([](auto& seen) { seen.theirs.hash = 1; }), kDifferent);
  EXPECT_EQ(agreement_after([](auto& seen) { seen.before.current = 16; }), kDifferent);
  EXPECT_EQ(agreement_after([](auto& seen) { seen.after.current = 14; }), kDifferent);
  EXPECT_EQ(agreement_after([](auto& seen) { seen.before.compacted = 8; }), kDifferent);
  EXPECT_EQ(agreement_after([](auto& seen) { seen.after.compacted = 6; }), kDifferent);
}

// Of member 1, beside the voters 2 and 3 and the learner 4.
absl::Status restore_verdict(const PeerVerdicts& verdicts) {
  std::vector<model::Member> members;
  for (uint64_t id = 1; id <= 4; ++id) members.push_back({MemberId(id), "", {}, {}, id == 4});
  return judge_restore(MemberId(1), members, verdicts);
}

TEST(RestoredMember, ServesOnceAQuorumAgrees) {
  EXPECT_TRUE(absl::IsUnavailable(restore_verdict({})));
  EXPECT_TRUE(absl::IsUnavailable(restore_verdict({{MemberId(4), {Agreement::kSame}}})));
  EXPECT_EQ(restore_verdict({{MemberId(3), {Agreement::kSame}}}), absl::OkStatus());
}

// Two members that were restored by mistake agree with each other, and the third has the data.
TEST(RestoredMember, EndsIfAnyPeerDiffers) {
  const absl::Status status = restore_verdict(
      {{MemberId(2), {Agreement::kSame}}, {MemberId(3), {Agreement::kDifferent, "the evidence"}}});
  EXPECT_TRUE(absl::IsDataLoss(status));
  EXPECT_THAT(base::error_text(status),
              testing::HasSubstr("member 3 has different data: the evidence"));
}

// Of member 1 among `voters`. The peers of `differing` have other data, and those of `group` agree.
Standing standing_among(uint64_t voters, const std::vector<uint64_t>& differing,
                        const std::vector<uint64_t>& group) {
  std::vector<model::Member> members, other_group;
  PeerVerdicts verdicts;
  for (uint64_t id = 1; id <= voters + 1; ++id)
    members.push_back({MemberId(id), "", {}, {}, /*is_learner=*/id > voters});
  for (const uint64_t id : differing) verdicts[MemberId(id)] = {Agreement::kDifferent};
  for (const uint64_t id : group) other_group.push_back(members.at(id - 1));
  return judge_standing(MemberId(1), members, verdicts, other_group);
}

TEST(Standing, OnlyAQuorumThatAgreesExcludesAMember) {
  EXPECT_EQ(standing_among(3, {2, 3}, {2, 3}), Standing::kOutsideQuorum);
  EXPECT_EQ(standing_among(5, {2, 3, 4}, {2, 3, 4}), Standing::kOutsideQuorum);
  EXPECT_EQ(standing_among(3, {2, 3}, {2}), Standing::kUndecided);
  EXPECT_EQ(standing_among(3, {2}, {2, 3}), Standing::kUndecided);
  EXPECT_EQ(standing_among(3, {2, 4}, {2, 4}), Standing::kUndecided);
  EXPECT_EQ(standing_among(2, {2}, {2}), Standing::kUndecided);
  EXPECT_EQ(standing_among(1, {2}, {2}), Standing::kInQuorum);
}

}  // namespace
}  // namespace keelson::cluster
