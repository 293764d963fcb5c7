// The leader's view of one follower's log, with flow control. Not thread-safe. The states are:
//
//   probe      The last matching index is unknown. Send one append and wait for the response.
//   replicate  Pipeline appends, up to the in-flight limits.
//   snapshot   The entries that the follower needs are compacted. Wait until it has a snapshot.
//
// Invariant: match < next, and all entries up to match are durable on the follower.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "api/base/ids.h"
#include "raft/core/log.h"
#include "raft/core/message.h"

namespace keelson::core {

// Limits on the unacknowledged appends to one follower.
struct InFlightLimits {
  uint32_t messages = 512;
  uint64_t bytes = uint64_t{64} << 20;
};

class Progress {
 public:
  enum class State : uint8_t { kProbe, kReplicate, kSnapshot };

  // Starts in the probe state; `next` is a guess.
  Progress(Index next, InFlightLimits limits) : next_(next), limits_(limits) {}

  State state() const { return state_; }
  Index match() const { return match_; }
  Index next() const { return next_; }  // the next entry to send
  // Whether the follower has responded since the last clear_active(). Used by CheckQuorum.
  bool recently_active() const { return recently_active_; }
  void mark_active() { recently_active_ = true; }
  void clear_active() { recently_active_ = false; }
  // By its last heartbeat response; see Candidacy. Both are false before the first.
  bool declines_leadership() const { return declines_leadership_ == true; }
  bool accepts_leadership() const { return declines_leadership_ == false; }
  void set_declines_leadership(bool declines) { declines_leadership_ = declines; }

  // Whether an append is due: to send new entries up to `last`, to announce `commit`, or to check
  // that earlier appends arrived.
  bool should_send_append(Index last, Index commit) const;
  // Whether the follower is being replicated to, and was sent the entries up to `commit` and that
  // they are committed.
  bool has_been_sent(Index commit) const {
    return state_ == State::kReplicate && next_ > commit && sent_commit_ >= commit;
  }
  // Whether the in-flight limits allow that append to carry entries.
  bool can_send_entries() const;
  // Records an append of `commit` and the entries from next() to `last` (none if next() - 1).
  void sent_append(Index last, uint64_t bytes, Index commit);
  // Builds the next append, with up to `max_bytes` of entries from `source`, and records it.
  // REQUIRES: `source` knows the term of the entry before next().
  Message make_append(MemberId to, const Log& source, uint64_t max_bytes, Index commit);
  // Records the commit index of a heartbeat.
  void sent_commit(Index commit);

  // The follower acknowledged all entries up to `index`. `first` is the first index still in the
  // leader's log. Returns false if match() did not advance.
  bool maybe_update(Index index, Index first);
  // The follower rejected the append after index `rejected`, and its log may match up to `hint`.
  // Returns false if the rejection is stale.
  bool maybe_decrement(Index rejected, Index hint);
  // Call on every tick. If a follower responds to a heartbeat but not to appends sent before the
  // last tick, they may be lost, so it gets another append. Waiting for a tick is necessary because
  // reads trigger extra heartbeats.
  void tick() { ++idle_ticks_; }
  void on_heartbeat_response();
  // The connection failed, so appends in flight may be lost.
  void report_unreachable();
  void become_snapshot();
  // The follower received the snapshot at `index`; 0 means that sending failed.
  void report_snapshot(Index index);
  // See Raft::set_stored_entries().
  void set_stored_entries(std::optional<Index> after) { stored_after_ = after; }
  bool next_is_stored() const { return stored_after_ && next_ > *stored_after_; }

 private:
  struct InFlight {
    Index last;
    uint64_t bytes;
  };
  void become_probe(Index next);

  State state_ = State::kProbe;
  Index match_, next_;
  Index sent_commit_;  // the highest commit index sent
  bool recently_active_ = false;
  std::optional<bool> declines_leadership_;
  uint32_t idle_ticks_ = 0;         // since the last append
  bool paused_ = false;             // probe: waiting for an append or heartbeat response
  bool check_delivery_ = false;     // replicate: check that the appends in flight arrived
  std::deque<InFlight> in_flight_;  // ascending
  uint64_t in_flight_bytes_ = 0;
  InFlightLimits limits_;
  std::optional<Index> stored_after_;
};

}  // namespace keelson::core
