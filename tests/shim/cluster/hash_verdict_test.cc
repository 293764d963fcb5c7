// When the hashes of a compaction lead to an alarm, and when they must not.
#include "shim/cluster/hash_verdict.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

namespace keelson::cluster {
namespace {

using Kind = HashVerdict::Kind;

// One letter is the hash of one member, from member 1 on; '?' is not comparable.
HashVerdict judge(std::string_view hashes, base::Duration tied_for = {}) {
  std::vector<HashVote> votes;
  for (const char hash : hashes) {
    votes.push_back({MemberId(votes.size() + 1), std::nullopt});
    if (hash != '?') votes.back().hash = static_cast<uint32_t>(hash);
  }
  return judge_hashes(votes, tied_for);
}

std::string suspects_of(std::string_view hashes) {
  std::string out;
  for (const HashVote& vote : judge(hashes).suspects) out += std::to_string(vote.member.value());
  return out;
}

TEST(HashVerdicts, AMissingHashAloneIsNeverAnAlarm) {
  EXPECT_EQ(judge("a").kind, Kind::kAllAgree);
  EXPECT_EQ(judge("aaa").kind, Kind::kAllAgree);
  EXPECT_EQ(judge("aa?", kTieTimeout).kind, Kind::kIncomplete);
  EXPECT_EQ(judge("a??", kTieTimeout).kind, Kind::kIncomplete);
  EXPECT_EQ(suspects_of("a??"), "");
}

TEST(HashVerdicts, AMajorityNamesTheOthersAtOnce) {
  EXPECT_EQ(judge("aab").kind, Kind::kMinorityDiffers);
  EXPECT_EQ(judge("aaab?").kind, Kind::kMinorityDiffers);
  EXPECT_EQ(suspects_of("baa"), "1");
  EXPECT_EQ(suspects_of("aaab?"), "4");
  EXPECT_EQ(suspects_of("abaca"), "24");
}

TEST(HashVerdicts, ATieThatCanBeBrokenWaitsButNotForEver) {
  for (const std::string_view hashes : {"ab?", "aab?", "aabb?", "abc??"}) {
    EXPECT_EQ(judge(hashes).kind, Kind::kTie) << hashes;
    EXPECT_EQ(judge(hashes, kTieTimeout - base::Duration(1)).kind, Kind::kTie) << hashes;
    EXPECT_EQ(judge(hashes, kTieTimeout).kind, Kind::kNoMajority) << hashes;
  }
}

TEST(HashVerdicts, ATieThatCannotBeBrokenIsReportedAtOnce) {
  for (const std::string_view hashes : {"ab", "abc", "aabb", "abc?", "abcd?"})
    EXPECT_EQ(judge(hashes).kind, Kind::kNoMajority) << hashes;
  EXPECT_EQ(suspects_of("abc?"), "123");
}

}  // namespace
}  // namespace keelson::cluster
