// How the pause of a repair (repair.h) and the leadership go together. Pure.
//
// A paused member would be a poor leader, because its store neither renews nor expires leases. But
// it refuses its vote to a member with a shorter log. If all members with the longest log are
// paused, nobody else can be elected. No member sees that directly, so the evidence is that no
// leader appears.
#pragma once

#include <cstdint>
#include <optional>

#include "api/base/clock.h"

namespace keelson::native {

struct PauseFacts {
  base::Duration election_timeout = {};
  base::Duration without_leader = {};  // within this pause; zero while a leader is known
  bool was_needed = false;             // an earlier decision on this damage was not kAbstain
  bool leads = false;
  // Only a leader knows who has all committed entries, so the next two are false on a follower.
  bool source_has_caught_up = false;                  // the healthy peer that is to give the state
  bool has_successor = false;                         // some voter that is not paused
  std::optional<base::Duration> since_transfer = {};  // its last attempt to pass the leadership on
};

enum class PauseAction : uint8_t {
  kAbstain,   // it neither campaigns nor leads
  kMayLead,   // as any other member
  kTransfer,  // the leadership to the successor; until that succeeds, as kMayLead
};

// False for a leader that the cluster needs, while its healthy peer is behind. That peer has no
// state to give, and the pause would only stop a member that can serve.
bool may_pause(const PauseFacts& facts);
// For a member that is paused.
PauseAction decide_pause_action(const PauseFacts& facts);

}  // namespace keelson::native
