#include "shim/cluster/hash_verdict.h"

#include <algorithm>
#include <map>

#include "api/base/case_table.h"
#include "api/base/check.h"

namespace keelson::cluster {

namespace {

struct Tally {
  std::map<uint32_t, size_t> members_by_hash;
  size_t largest_group = 0;
  size_t not_comparable = 0;
  size_t quorum = 0;
  base::Duration tied_for{0};
};

Tally count_votes(const std::vector<HashVote>& votes, base::Duration tied_for) {
  Tally tally;
  tally.quorum = votes.size() / 2 + 1;
  tally.tied_for = tied_for;
  for (const HashVote& vote : votes) {
    if (vote.hash) {
      const size_t group = ++tally.members_by_hash[*vote.hash];
      tally.largest_group = std::max(tally.largest_group, group);
    } else {
      ++tally.not_comparable;
    }
  }
  return tally;
}

bool one_hash(const Tally& tally) {
  return tally.members_by_hash.size() == 1;
}

bool all_comparable(const Tally& tally) {
  return tally.not_comparable == 0;
}

bool has_majority(const Tally& tally) {
  return tally.largest_group >= tally.quorum;
}

bool majority_impossible(const Tally& tally) {
  return tally.largest_group + tally.not_comparable < tally.quorum;
}

bool tie_timed_out(const Tally& tally) {
  return tally.tied_for >= kTieTimeout;
}

constexpr base::Case<Tally, HashVerdict::Kind> kHashCases[] = {
    // This compaction need not be compared again.
    {"all agree", {one_hash, all_comparable}, HashVerdict::Kind::kAllAgree},
    // A missing hash is no sign of a corruption.
    {"no mismatch so far", {one_hash}, HashVerdict::Kind::kIncomplete},
    // A majority is unlikely to be corrupt in the same way.
    {"majority", {has_majority}, HashVerdict::Kind::kMinorityDiffers},
    // No further answer could show who is right.
    {"majority impossible", {majority_impossible}, HashVerdict::Kind::kNoMajority},
    // The remaining members may be down for good, and a corruption must not stay unreported.
    {"tie timed out", {tie_timed_out}, HashVerdict::Kind::kNoMajority},
    // The remaining members may only be slower to compact.
    {"tie", {base::otherwise}, HashVerdict::Kind::kTie},
};

}  // namespace

HashVerdict judge_hashes(const std::vector<HashVote>& votes, base::Duration tied_for) {
  const Tally tally = count_votes(votes, tied_for);
  KEELSON_CHECK(tally.largest_group > 0, "the member that compares has a hash itself");
  HashVerdict verdict{base::select_case(kHashCases, tally).outcome};
  if (one_hash(tally)) return verdict;
  for (const HashVote& vote : votes) {
    if (!vote.hash) continue;
    if (tally.members_by_hash.at(*vote.hash) < tally.quorum) verdict.suspects.push_back(vote);
  }
  KEELSON_CHECK(!verdict.suspects.empty(), "of two hashes, at most one has a majority");
  return verdict;
}

}  // namespace keelson::cluster
