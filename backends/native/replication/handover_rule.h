// Decides when a leader gives up the leadership by itself, because its disk has stalled or one of
// its links is down (docs/decisions/0023-slow-disks.md). The cases are a table in handover_rule.cc.
//
// A leader whose disk has stalled cannot vote, and cannot be elected again. So it stays, and serves
// what it can, unless the others have shown that they can do without it:
//
//   - A successor has won a trial election (raft/core/trial.cc). It gets the leadership.
//   - etcd and earlier releases run no trials. If their disks are quick (older_voters.h), the
//     leader falls silent for a moment, so that they hold a real pre-vote. If that fails, it goes
//     on leading.
//
// Pure and not thread-safe. Time is counted in Raft's ticks, so a paused process gathers no
// evidence.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <variant>

#include "api/base/clock.h"
#include "api/base/ids.h"
#include "backends/native/replication/leader_facts.h"
#include "backends/native/replication/older_voters.h"

namespace keelson::native {

enum class HandoverAction : uint8_t {
  kServe,
  kAskForTrials,  // and serve
  kTransfer,      // to the successor, while proposals wait
  kBeSilent,
};

enum class HandoverCause : uint8_t { kNone, kDiskStalled, kLinkDown };

struct HandoverDecision {
  std::string_view name;  // of the case
  HandoverAction action = HandoverAction::kServe;
  // Set on the first tick of a transfer or a silence.
  HandoverCause begins = HandoverCause::kNone;
  MemberId successor = MemberId();  // of kTransfer
  // Propose an empty entry. It tests the disks of voters that run no trials.
  bool test_disks = false;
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
    std::optional<OlderVoters> older_voters = {};  // once it is overdue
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
  struct Watching {};
  struct Transferring {
    MemberId to;
    Tick deadline;
  };
  struct Silent {
    Tick deadline;
  };

  void observe(const LeaderFacts& facts);
  void observe_voters(const LeaderFacts& facts);
  void observe_overdue_write(const LeaderFacts& facts);
  bool take_test_entry(const LeaderFacts& facts);
  uint64_t write_ticks() const;
  bool write_is_overdue() const { return write_ticks() >= election_ticks_ / 2; }
  bool has_won_recently(MemberId voter) const;
  bool has_won_quickly(MemberId voter) const;
  bool disks_were_slow_recently() const;
  OlderQuorum older_quorum() const;
  bool link_is_down() const;
  std::optional<HandoverDecision> continue_handover(const LeaderFacts& facts);
  HandoverSituation situation(const LeaderFacts& facts) const;
  HandoverDecision decide(const LeaderFacts& facts);
  void begin_handover(const HandoverDecision& decision);

  const uint64_t election_ticks_;
  const uint64_t request_ticks_;
  Tick now_ = 0;
  std::optional<Evidence> evidence_;  // while this member leads
  std::variant<Watching, Transferring, Silent> phase_;
  // These outlast a term, so that two members cannot pass the leadership back and forth.
  Tick last_handover_at_ = 0;
  uint64_t rest_ticks_ = 0;  // after that
};

}  // namespace keelson::native
