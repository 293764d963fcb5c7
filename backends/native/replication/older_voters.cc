#include "backends/native/replication/older_voters.h"

#include <algorithm>

#include "api/base/check.h"

namespace keelson::native {

namespace {

constexpr uint64_t kTestInterval = 2;  // in election timeouts

}  // namespace

void OlderVoters::tick(const LeaderFacts& facts) {
  for (const VoterFacts& voter : facts.voters) {
    if (voter.trial == TrialResult::kUnsupported) {
      older_.insert(voter.id);
    } else if (voter.trial != TrialResult::kNone) {
      older_.erase(voter.id);
    }
  }
  advance_test(facts);
  quorum_ = count_quorum(facts);
}

bool OlderVoters::take_missing_entry() {
  if (stage_ != Stage::kAwaitingEntry || older_.empty()) return false;
  stage_ = Stage::kEntryProposed;
  return true;
}

void OlderVoters::advance_test(const LeaderFacts& facts) {
  switch (stage_) {
    case Stage::kNotBegun:
      return begin_test(facts);
    case Stage::kAwaitingEntry:
    case Stage::kEntryProposed:
      if (facts.last < entry_) return;
      stage_ = Stage::kRunning;
      entry_age_ = 0;
      return record_results(facts);
    case Stage::kRunning:
      ++entry_age_;
      return record_results(facts);
    case Stage::kEnded:
      ++entry_age_;
      if (next_test_is_due(facts)) begin_test(facts);
      return;
  }
}

void OlderVoters::begin_test(const LeaderFacts& facts) {
  // An earlier entry may be synced already, or nearly.
  entry_ = facts.last.next();
  stage_ = Stage::kAwaitingEntry;
}

void OlderVoters::record_results(const LeaderFacts& facts) {
  KEELSON_CHECK(facts.last >= entry_, "a leader never drops an entry");
  const bool time_is_up = entry_age_ == election_ticks_;
  for (const VoterFacts& voter : facts.voters) {
    if (voter.match >= entry_) {
      passed_.insert(voter.id);
    } else if (time_is_up) {
      passed_.erase(voter.id);
    }
  }
  if (time_is_up) stage_ = Stage::kEnded;
}

bool OlderVoters::next_test_is_due(const LeaderFacts& facts) const {
  if (entry_age_ < kTestInterval * election_ticks_) return false;
  // While no disk works, further entries would only pile up.
  const auto has_entry = [&](const VoterFacts& voter) { return voter.match >= entry_; };
  return std::ranges::any_of(facts.voters, has_entry);
}

OlderQuorum OlderVoters::count_quorum(const LeaderFacts& facts) const {
  // Without a pre-vote, a failed attempt would end this leader's term.
  if (!facts.pre_vote) return OlderQuorum::kNone;
  size_t passed = 0;
  size_t disconnected = 0;
  bool has_candidate = false;  // any other could win a trial instead
  for (const VoterFacts& voter : facts.voters) {
    if (!voter.connected) {
      ++disconnected;
    } else if (passed_.contains(voter.id)) {
      ++passed;
      if (older_.contains(voter.id)) has_candidate = true;
    }
  }
  if (!has_candidate) return OlderQuorum::kNone;
  if (passed >= facts.quorum) return OlderQuorum::kTested;
  return passed + disconnected >= facts.quorum ? OlderQuorum::kPossible : OlderQuorum::kNone;
}

}  // namespace keelson::native
