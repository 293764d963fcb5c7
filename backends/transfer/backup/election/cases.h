// The tables of the election: what a member does after an observation. Pure.
#pragma once

#include <cstdint>

#include "api/base/case_table.h"
#include "backends/transfer/backup/election/conditions.h"

namespace keelson::backup::election {

// WriterElection::carry_out() turns a verdict into the next state and an Action.
enum class Verdict : uint8_t {
  // The state stays.
  kWait,
  kWaitForClaim,   // and try again soon
  kWaitForQuorum,  // and start the delay anew
  kObserveAgain,
  kSearchFirst,  // observe again, with a search

  // The step fails, and the state stays.
  kRefuseDenied,
  kRefuseNoQuorum,
  kRefuseDatedAhead,
  kRefuseForeignWriter,

  // Towards a timeline.
  kJoin,
  kClaim,
  kWithdraw,
  kCreate,

  // On a timeline.
  kTakeOver,  // refers to the table of takeovers, so choose_case() never returns it
  kAdvance,
  kAppend,
  kRelease,
  kMerge,
  kStandDown,  // become a follower

  // Back to Searching. A member may join a timeline again that it has left, but not a confirmed one
  // that it has abandoned.
  kLeaveWentBack,
  kLeaveHeadLost,
  kLeaveOtherHistory,
  kAbandonCopy,
  kAbandonDatedAhead,
  kAbandonUnconfirmed,
  kAbandonAtStop,
};

using Case = base::Case<Situation, Verdict>;

// The row that decides.
const Case& choose_case(const Situation& now);

}  // namespace keelson::backup::election
