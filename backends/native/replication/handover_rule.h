// Decides when a leader gives up the leadership by itself, because its disk has stalled or one of
// its links is down (docs/decisions/0023-slow-disks.md). The cases are a table in handover_rule.cc.
//
// A leader whose disk has stalled cannot vote, and cannot be elected again. So it stays, and serves
// what it can, unless a successor has won a trial election (raft/core/trial.cc). etcd votes in
// trials, but runs none.
//
// Pure and not thread-safe. Time is counted in Raft's ticks, so a paused process gathers no
// evidence.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>

#include "api/base/clock.h"
#include "api/base/ids.h"
#include "backends/native/replication/leader_facts.h"

namespace keelson::native {

enum class HandoverAction : uint8_t {
  kServe,
  kAskForTrials,  // and serve
  kTransfer,      // to the successor, while proposals wait
};

enum class HandoverCause : uint8_t { kNone, kDiskStalled, kLinkDown };

struct HandoverDecision {
  std::string_view name;  // of the case
  HandoverAction action = HandoverAction::kServe;
  // Set on the first tick of a transfer.
  HandoverCause begins = HandoverCause::kNone;
  MemberId successor = MemberId();  // of kTransfer
};

struct HandoverSituation;

class HandoverRule {
 public:
  // Both are timeouts.
  HandoverRule(uint64_t election_ticks, uint64_t request_ticks);

  // Call one of these on every tick.
  HandoverDecision tick(const LeaderFacts& facts);
  void tick_as_follower();

  // Whether one write has lasted so long that this member's vote cannot be counted on.
  bool disk_has_stalled() const;
  // Of the voters that have won a trial within the last election timeout, the most current of the
  // quickest. 0 if there is none.
  MemberId successor() const;

 private:
  using Tick = uint64_t;  // counted from this object's start

  // What a leader knows of another voter.
  struct Voter {
    Index match;
    std::optional<Tick> won_at;  // its last trial
    bool won_quickly = false;
  };
  // One write of this member's disk.
  struct Write {
    base::MonotonicTime id;
    Tick began_at = 0;
    // When the others first showed that their disks work, while this write was overdue.
    std::optional<Tick> others_ahead_at = {};
  };
  // What a leader has seen in one term.
  struct Evidence {
    Term term;
    std::map<MemberId, Voter> voters;
    std::optional<Write> write;
    Index commit;
    Tick caught_up_at = 0;  // when the commit index last advanced, or had reached the last entry
    std::optional<Tick> link_down_at;
  };
  struct Transfer {
    MemberId to;
    Tick deadline;
  };

  void observe(const LeaderFacts& facts);
  void observe_voters(const LeaderFacts& facts);
  uint64_t write_ticks() const;
  bool write_is_overdue() const { return write_ticks() >= election_ticks_ / 2; }
  bool has_won_recently(MemberId voter) const;
  bool has_won_quickly(MemberId voter) const;
  bool disks_were_slow_recently() const;
  bool link_is_down() const;
  std::optional<HandoverDecision> continue_handover(const LeaderFacts& facts);
  HandoverSituation situation(const LeaderFacts& facts) const;
  HandoverDecision decide(const LeaderFacts& facts);
  void begin_handover(const HandoverDecision& decision);

  const uint64_t election_ticks_;
  const uint64_t request_ticks_;
  Tick now_ = 0;
  std::optional<Evidence> evidence_;  // while this member leads
  std::optional<Transfer> transfer_;  // the handover that is under way
  // These outlast a term, so that two members cannot pass the leadership back and forth.
  Tick last_handover_at_ = 0;
  uint64_t rest_ticks_ = 0;  // after that
};

}  // namespace keelson::native
