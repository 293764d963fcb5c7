// What a leader knows on one tick, as the input of handover_rule.h.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "api/base/clock.h"
#include "api/base/ids.h"

namespace keelson::native {

enum class TrialResult : uint8_t {
  kNone,
  kWon,
  kWonSlowly,  // after more than an election timeout, so the election would take as long
  kLost,       // or the voter has not answered, or runs no trials
};

// Another voter, as its leader sees it.
struct VoterFacts {
  MemberId id;
  Index match = Index();
  TrialResult trial = TrialResult::kNone;  // that has ended since the previous tick
};

struct LeaderFacts {
  Term term = Term();
  Index commit = Index();
  Index last = Index();
  std::optional<base::MonotonicTime> saving_since = {};  // identifies the write in progress
  bool clients_wait = false;                             // for this member's disk
  MemberId better_connected = MemberId();  // a voter that reaches more voters; 0 if none
  std::vector<VoterFacts> voters = {};
};

}  // namespace keelson::native
