// Decides when a leader hands over because its disk has stalled or a link is down
// (docs/decisions/0023-slow-disks.md). Pure and not thread-safe. Time is counted in Raft's ticks,
// so a paused process gathers no evidence.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "api/base/clock.h"
#include "api/base/ids.h"

namespace keelson::native {

// A voter as its leader sees it.
struct VoterFacts {
  MemberId id;
  Index match{};        // 0 while it is not connected
  bool hidden = false;  // it does not respond to the leader, but perhaps to the others
};

// The voters that have synced `index`, if they might form a quorum. The leader has no match.
std::vector<MemberId> successors(const std::vector<VoterFacts>& voters, Index index);

// All empty on a member that does not lead.
struct LeaderFacts {
  Index saved{}, commit{}, last{};
  std::optional<base::MonotonicTime> saving_since{};  // identifies the write in progress
  bool clients_wait = false;                          // for this member's disk
  MemberId better_connected{};                        // a voter that reaches more voters; 0 if none
  bool others_could_commit = false;  // there are successors() for an uncommitted entry
};

class HandoverRule {
 public:
  // kUnproven: propose an empty entry, which shows whether the others can still commit.
  enum class Cause : uint8_t { kNone, kUnproven, kDiskStalled, kLinkDown };

  HandoverRule(uint64_t election_ticks, uint64_t request_ticks)
      : election_ticks_(election_ticks), request_ticks_(request_ticks) {}
  // Returns why to hand over now.
  Cause tick(const LeaderFacts& facts);

 private:
  const uint64_t election_ticks_, request_ticks_;
  LeaderFacts previous_;
  uint64_t uncommitted_ = 0, stalled_ = 0, blocking_ = 0,
           cut_off_ = 0;  // for how long each has held
  uint64_t since_handover_ = 0, pause_ = 0;
};

}  // namespace keelson::native
