// The inputs that Raft has not got yet, and what a node knows about the space on its disk.
//
// Every message, proposal and tick passes here before Raft sees it. admission_rule.h judges it.
// What has to wait joins one of two queues: the leader's appends, or proposals. Proposals of this
// member and of its followers share their queue, so that neither starves the other.
//
// The disk is in one of three states:
//
//   ready    The storage had room for the last entries.
//   behind   It had no room for them yet, because earlier saves are unfinished.
//   full     The disk has refused space. A tick ends this state once enough fits again. Until then
//            the member is suspended and rejects all input. A sole voter has no successor, so it
//            is not suspended, and only rejects the entries that do not fit.
//
// Invariants, checked after each transition:
//
//   A1  The held appends take at most their limit, besides the oldest and the newest.
//   A2  The byte count of the held appends is zero if there are none.
//   A3  The open batch has bytes only if it has entries.
//   A4  A full disk has to offer at least `resume_bytes` before it counts as ready.
//   A5  An input leaves a queue only at its front, and a new one is accepted only if its queue is
//       empty. An empty entry of this member is exempt, since it changes nothing.
//   A6  Entries are accepted only after the storage has promised space for the whole open batch.
//
// Pure but for the questions to the SpaceSource. Not thread-safe.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "api/base/clock.h"
#include "raft/core/message.h"
#include "raft/node/admission_rule.h"
#include "raft/node/proposal.h"
#include "raft/node/storage.h"

namespace keelson::node {

class Admission {
 public:
  struct Limits {
    uint64_t held_append_bytes = 0;
    // A disk counts as full until this much fits again, so that a few free bytes cause no flapping.
    uint64_t resume_bytes = 0;
  };
  using Input = std::variant<core::Message, OwnBatch>;
  struct Released {
    Input input;
    Ruling ruling;  // never kHold
  };

  // `space` must outlive it.
  Admission(const Limits& limits, SpaceSource& space) : limits_(limits), space_(space) {}

  // --- Transitions ---

  // Judges a new input. With kHold it has been moved to its queue, and otherwise it is untouched.
  Ruling offer(core::Message& message, const MemberFacts& member, base::MonotonicTime now);
  Ruling offer(OwnBatch& batch, const MemberFacts& member);
  // Takes the next held input that need not wait any more.
  std::optional<Released> release_next(const MemberFacts& member);
  // Queues a lost proposal ahead of all others.
  void hold_first(OwnBatch batch);
  // Removes the inputs that arrived before `cutoff`, and returns this member's own among them.
  std::vector<OwnBatch> expire(base::MonotonicTime cutoff);

  // Finds out whether a full disk has space again. Call it on every tick.
  void recheck_full_disk(base::MonotonicTime now);
  // Whether Raft may tick. That may start an election, whose winner appends an entry. A tick also
  // opens a batch, so no proposal waits longer than that for the previous one.
  bool admit_tick(const MemberFacts& member);
  // The disk counts as full at least until then.
  void mark_disk_full_until(base::MonotonicTime until);
  // Raft's output has gone to the storage, so the next entries begin a new batch.
  void close_batch();

  // --- Status ---

  bool disk_full() const { return std::holds_alternative<Full>(disk_); }
  bool suspended(bool sole_voter) const { return disk_full() && !sole_voter; }
  bool proposals_wait() const { return !proposals_.empty(); }
  bool proposals_wait_for_disk() const;
  uint64_t open_batch_bytes() const { return batch_.bytes; }
  // The size of this member's own held proposals. Takes time linear in the queue.
  uint64_t held_own_bytes() const;
  // The state in one line, for traces.
  std::string describe() const;

 private:
  struct Ready {};
  struct Behind {};
  struct Full {
    uint64_t needed_bytes = 0;
    base::MonotonicTime at_least_until;
  };
  struct Held {
    Input input;
    InputFacts facts;
    base::MonotonicTime since;
  };
  // The entries that were accepted since Raft's last output.
  struct OpenBatch {
    size_t entries = 0;
    uint64_t bytes = 0;
  };

  std::deque<Held>& queue_of(InputKind kind);
  bool has_to_queue(const InputFacts& input);
  bool appends_at_limit() const;
  Ruling judge(const InputFacts& input, const MemberFacts& member, bool others_wait);
  Space reserve(size_t entries, uint64_t bytes);
  void mark_disk_full(uint64_t needed_bytes);
  template <class T>
  void push(T& input, const InputFacts& facts, base::MonotonicTime since);
  Input pop(std::deque<Held>& queue);
  void check_invariants() const;

  const Limits limits_;
  SpaceSource& space_;
  std::variant<Ready, Behind, Full> disk_;
  OpenBatch batch_;
  std::deque<Held> appends_;
  uint64_t append_bytes_ = 0;  // of all in appends_
  std::deque<Held> proposals_;
};

}  // namespace keelson::node
