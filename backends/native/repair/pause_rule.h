// When the pause of a repair (repair.h) has to end early. Pure functions.
//
// A paused member does not campaign, but it refuses its vote to a member with a shorter log. If all
// members with the longest log are paused, nobody can be elected. No member can see that directly,
// so the evidence is that the cluster stays without a leader.
#pragma once

#include <algorithm>

#include "api/base/clock.h"

namespace keelson::native {

struct PauseFacts {
  base::Duration election_timeout;
  base::Duration without_leader;  // within this pause; zero while a leader is known
  bool is_voter = false;
  bool has_database_file = false;  // without it there is no state to resume with
};

// Enough for another member to time out, lose one round to a split vote, and win the next.
inline constexpr int kTimeoutsWithoutLeader = 3;

constexpr bool must_end_pause(const PauseFacts& facts) {
  const bool could_lead = facts.is_voter && facts.has_database_file;
  const bool election_is_overdue =
      facts.without_leader >= kTimeoutsWithoutLeader * facts.election_timeout;
  return could_lead && election_is_overdue;
}

// The time in which this member can be elected and bring a healthy peer up to date. It doubles with
// each pause that has been ended before, because the next one may cost the cluster its leader
// again.
constexpr base::Duration rest_after_ended_pause(base::Duration election_timeout, int ended_before) {
  constexpr int kFirstRestInTimeouts = 5;
  constexpr int kMaxDoublings = 6;
  return election_timeout * (kFirstRestInTimeouts << std::min(ended_before, kMaxDoublings));
}

}  // namespace keelson::native
