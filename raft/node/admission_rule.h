// Decides what becomes of one input of a node: the table in admission_rule.cc. Pure.
#pragma once

#include <cstdint>
#include <string_view>

#include "api/base/ids.h"
#include "raft/node/storage.h"

namespace keelson::node {

enum class Verdict : uint8_t {
  kAccept,  // Raft gets it now
  kHold,    // it waits, and is judged again
  kDrop,    // a peer's message is treated as lost
  kRefuse,  // this member's proposal fails, and is in no log
};

enum class InputKind : uint8_t {
  kControl,  // a message that is neither of the next two, such as a heartbeat or a vote
  kAppend,
  kForwardedProposal,  // from a follower
  kOwnProposal,
};

struct InputFacts {
  InputKind kind = InputKind::kControl;
  size_t entries = 0;
  uint64_t bytes = 0;            // of their data
  bool changes_members = false;  // it proposes a configuration change
  Term only_in = Term();         // see Proposal
};

// What admission needs to know of the member at this moment.
struct MemberFacts {
  bool stopped = false;
  Term term = Term();
  bool leads = false;
  bool sole_voter = false;
  bool accepts_proposals = false;  // a leader is known, and it is not about to hand over
  bool has_unsaved = false;        // entries that this member's disk lacks
  bool has_uncommitted = false;
  bool has_unapplied = false;  // committed entries that are not delivered
  bool log_full = false;       // the entries in memory exceed their limit, and none can be dropped
  bool store_behind = false;   // the store has not applied all delivered entries
  // It has forwarded proposals in an earlier term, and cannot tell yet whether they are lost.
  bool has_undecided_proposals = false;
};

// What admission knows of itself.
struct QueueFacts {
  bool suspended = false;    // see Admission
  bool others_wait = false;  // in the queue that this input would join
  bool queue_full = false;   // that queue takes no more appends
  bool batch_open = false;   // entries have been accepted for the next save
};

struct Ruling {
  std::string_view name;  // of the case
  Verdict verdict = Verdict::kAccept;
};

// The first half of the decision. kAccept still depends on rule_on_space().
Ruling rule_on_state(const InputFacts& input, const MemberFacts& member, const QueueFacts& queue);
// Whether accepting the input adds its entries to this member's log.
bool appends_locally(const InputFacts& input, const MemberFacts& member);
// The second half. `space` is the storage's answer for the `entries` that the input would append.
Ruling rule_on_space(InputKind kind, size_t entries, Space space);

}  // namespace keelson::node
