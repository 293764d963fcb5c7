// The state of the WAL's queue: what waits to be written, what is being written, and how much room
// the WAL has for more. wal_queue.h does the I/O. Pure and not thread-safe.
//
// All that queues up during one round is written and synced together in the next:
//
//   idle       no round is under way
//     | begin()
//   writing    the entries go to the file, and then the latest hard state
//     | written()
//   syncing    the disk makes them durable
//     | synced()    the round's messages may leave, and Raft may learn of its mark
//   finishing  its jobs run, and the WAL allocates room for later entries
//     | finish()
//   idle
//
// The node may accept an entry only if its room is allocated already. `limit` is that room, of
// which the rounds and the node's claim for its next save each take a part.
//
// Invariants, checked after each transition, or for W4 and W6 at each that could break them:
//
//   W1  The queue is busy exactly while a round is under way or due.
//   W2  No work waits without a round being due.
//   W3  Entries are synced, and entries and messages have a mark.
//   W4  A message or a mark is released only once all earlier saves are durable, and so never
//       after a failed write or sync.
//   W5  The ledger's queued bytes are those of the current and the next round.
//   W6  The term of the hard state never decreases.
//
// Sizes are in bytes, as by WalStorage::space_for().
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "api/base/byte_account.h"
#include "api/base/clock.h"
#include "raft/node/inbox.h"
#include "raft/node/storage.h"

namespace keelson::native {

class WalRounds {
 public:
  enum class Phase : uint8_t { kIdle, kWriting, kSyncing, kFinishing };

  // What the WAL offers at a moment.
  struct Room {
    int64_t allocated = 0;  // see WalStorage::room()
    int64_t usual = 0;      // of that, the node gets this much unless it needs more
  };
  struct Write {
    std::vector<core::Entry> entries;
    std::optional<core::HardState> state;  // if none, the round writes nothing
    int64_t room_to_keep = 0;              // after the entries: it is promised to the node
  };
  struct Released {
    std::vector<core::Message> messages;
    std::vector<node::Task> jobs;
    bool wake_node = false;
  };
  // The attempt to allocate room for a claim that did not fit.
  struct Allocation {
    int64_t bytes = 0;
    bool succeeded = false;
  };

  // `queued` outlives it, and is used by nothing else.
  explicit WalRounds(base::ByteAccount& queued) : queued_(queued) {}

  // --- For the node. `now` marks the start of a round that this makes due. ---

  // Claims room for the next save, in place of an earlier claim. False if it does not fit.
  bool claim(int64_t bytes);
  // Has the next round allocate room for such a claim.
  void want_room(int64_t bytes, base::MonotonicTime now);
  // Whether the disk has refused the last such request, and has not offered that much since.
  bool disk_refused() const { return refused_.has_value(); }
  // `bytes` is the size of its entries. Returns the messages that have nothing to wait for.
  std::vector<core::Message> add_save(node::Save save, int64_t bytes, base::MonotonicTime now);
  // Has the next round write a hard state that no save had to sync. False if there is none.
  bool flush_state(base::MonotonicTime now);
  // The caller writes `state` itself, so it replaces an unwritten one. REQUIRES: not busy.
  void replace_state(const core::HardState& state);
  void add_job(node::Task job, base::MonotonicTime now);
  // See node::Storage.
  std::optional<core::SaveMark> take_saved();
  // Asks for Released::wake_node. Returns true if take_saved() has something already.
  bool wake_when_saved();

  // --- For whoever does the I/O, in the order of the diagram ---

  Write begin(const Room& room);  // REQUIRES: is_due()
  bool written();                 // returns whether to sync
  Released synced(bool disk_failed);
  std::optional<int64_t> wanted_room() const { return wanted_; }
  // Returns whether the node waits for room, and so has to be woken.
  bool finish(const Room& room, std::optional<Allocation> allocation, base::MonotonicTime now);

  // --- Status ---

  Phase phase() const { return static_cast<Phase>(round_.index()); }
  bool is_due() const { return due_; }  // the next round, once the current one has ended
  // When the current round began or became due.
  std::optional<base::MonotonicTime> busy_since() const { return busy_since_; }
  // The state in one line, for traces.
  std::string describe() const;

 private:
  // The work of one round.
  struct Batch {
    std::vector<core::Entry> entries;
    base::ByteAccount::Reservation space;
    uint64_t saves_to_sync = 0;
    bool flush_state = false;
    std::optional<core::SaveMark> mark;
    std::vector<core::Message> messages;
    std::vector<node::Task> jobs;
  };
  struct Idle {};
  struct Writing {
    Batch batch;  // without its entries, which are in the Write
  };
  struct Syncing {
    Batch batch;
  };
  struct Finishing {
    // Until the ledger has been told what was written.
    base::ByteAccount::Reservation space;
  };

  const Batch* current_before_sync() const;  // null unless a round is writing or syncing
  int64_t current_bytes() const;
  int64_t queued_bytes() const { return current_bytes() + next_.space.bytes(); }
  bool all_saves_are_durable() const;
  int64_t limit_for(const Room& room) const;
  void set_state(const core::HardState& state);
  void add_messages(std::vector<core::Message> messages);
  void release_mark(const core::SaveMark& mark);
  void make_due(base::MonotonicTime now);
  void check_invariants() const;

  base::ByteAccount& queued_;
  std::variant<Idle, Writing, Syncing, Finishing> round_;  // in the order of Phase
  Batch next_;
  bool due_ = false;
  std::optional<base::MonotonicTime> busy_since_;
  bool disk_failed_ = false;
  uint64_t unsynced_saves_ = 0;  // that have asked for a sync and not had it; only for W4

  core::HardState state_;
  bool state_unwritten_ = false;

  std::optional<core::SaveMark> saved_;  // that the node has not taken
  bool wake_when_saved_ = false;

  int64_t limit_ = -1;  // so that even the first claim of nothing asks the disk
  int64_t claimed_ = 0;
  std::optional<int64_t> wanted_;   // the largest claim that has not fit
  std::optional<int64_t> refused_;  // the last one that the disk had no room for
};

}  // namespace keelson::native
