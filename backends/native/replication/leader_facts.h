// What a leader knows on one tick, as the input of handover_rule.h and older_voters.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "api/base/clock.h"
#include "api/base/ids.h"

namespace keelson::native {

enum class TrialResult : uint8_t {
  kNone,
  kWon,
  kWonSlowly,    // after more than an election timeout, so the election would take as long
  kLost,         // or the voter has not answered
  kUnsupported,  // it is etcd, or an earlier release
};

// Another voter, as its leader sees it.
struct VoterFacts {
  MemberId id;
  Index match = Index();
  bool connected = false;                  // the transport reaches it, whatever its disk does
  TrialResult trial = TrialResult::kNone;  // that has ended since the previous tick
};

struct LeaderFacts {
  Term term = Term();
  Index commit = Index();
  Index last = Index();
  std::optional<base::MonotonicTime> saving_since = {};  // identifies the write in progress
  bool clients_wait = false;                             // for this member's disk
  MemberId better_connected = MemberId();  // a voter that reaches more voters; 0 if none
  size_t quorum = 0;
  bool pre_vote = true;  // the members use it
  std::vector<VoterFacts> voters = {};
};

}  // namespace keelson::native
