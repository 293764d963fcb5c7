// One member's Raft in motion: what comes in is given to Raft, and what Raft says is saved, sent
// and handed out, in that order.
//
// All that gathers while the disk is at work is taken in by the next turn() and saved together, so
// that batches grow with the load and no timer is needed. One member alone is the same with nobody
// to send to: its own disk is the quorum.
//
// A member whose disk is full is suspended until there is space: it resigns, ignores the other
// members and fails its requests. A sole voter has no successor, so it only rejects writes.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "api/base/clock.h"
#include "api/base/random.h"
#include "raft/core/raft.h"
#include "raft/node/barriers.h"
#include "raft/node/disk.h"
#include "raft/node/network.h"
#include "raft/node/outcomes.h"
#include "raft/node/work.h"

namespace keelson::node {

struct Committed {
  const core::Entry* entry = nullptr;  // good during the call
  ProposalId proposal = 0;
};

// What the state machine's side is told and asked, on the node's thread. Nothing may block for
// long.
class Owner {
 public:
  virtual ~Owner() = default;
  // An entry that changes the members is about to be handed out. True: it is taken in, as `change`
  // says. All members have to decide alike.
  virtual bool accepts(const core::Entry& entry, core::ConfChange& change) = 0;
  // Consecutive entries.
  virtual void on_committed(std::span<const Committed> entries) = 0;
  virtual void on_lost(const Lost& proposals) = 0;
  // Who leads: 0 while nobody is known to. This member is told to lead once all is handed out that
  // earlier leaders have left.
  virtual void on_leadership(MemberId leader, Term term) = 0;
  // What is applied, so that it can be given to a member in place of entries.
  virtual Index applied() = 0;
  // That member needs it now; Node::snapshot_sent() is told what became of it.
  virtual void on_snapshot_wanted(core::Message message) = 0;
  // The store's state that came with this snapshot takes the place of all that was applied; so does
  // `state` of what the disk has. Both are durable on return. False: the disk has failed.
  virtual bool install(const core::Snapshot& snapshot, const core::HardState& state) = 0;
  // Nothing is done any more. `why` is a sentence for the operator, or "" where Disk has told it.
  virtual void on_end(const std::string& why) = 0;
};

struct NodeOptions {
  core::Config raft;
  base::Duration tick = std::chrono::milliseconds(100);
  // What has no outcome by then has none, as in etcd: 5 s and two election timeouts.
  base::Duration patience = std::chrono::seconds(7);
  // Entries that are kept for members that lag behind, as far as they have no more data than that.
  uint64_t kept_entries = 5000;
  uint64_t kept_bytes = uint64_t{64} << 20;
  // A disk counts as full until this much fits again, so that a few free bytes cause no flapping.
  uint64_t resume_bytes = uint64_t{4} << 20;
};

// All outlive the node.
struct NodeParts {
  Disk& disk;
  Owner& owner;
  Network* network;  // null: there are no other members
  base::Clock& clock;
  base::Random& random;
};

enum class Transferred : uint8_t { kDone, kNotLeader, kNoVoter, kTooLate };

// One thread at a time.
class Node {
 public:
  Node(const NodeOptions& options, core::Restored restored, NodeParts parts);

  // Does all that can be done now. Leaves `work` empty.
  void turn(Work& work);
  // When the next turn is due though nothing came. None: it is not.
  std::optional<base::MonotonicTime> wake_at() const;
  // Nothing follows. Proposals without an outcome are unknown.
  void end();

  // --- from tasks, and before the first turn ---

  // Stands for election at once.
  void campaign() { raft_.campaign(); }
  void transfer(MemberId to, base::Done<Transferred> done);
  void unreachable(MemberId member) { raft_.unreachable(member); }
  void snapshot_sent(MemberId member, Index index) { raft_.snapshot_sent(member, index); }
  void propose(Proposal proposal);
  // The leader's snapshot did not fit. Its size is unknown, so the disk counts as full for ten
  // election timeouts, and then the leader may send it again.
  void no_space_for_snapshot();

  const core::Raft& raft() const { return raft_; }
  // Nobody else can have committed anything: this member leads, and is the only one.
  bool alone() const;
  bool disk_full() const { return needed_bytes_.has_value(); }
  bool suspended() const;

 private:
  using Batch = std::shared_ptr<const std::vector<Proposal>>;
  struct Held {
    Batch batch;
    base::MonotonicTime since;
  };
  struct Transfer {
    MemberId to;
    base::MonotonicTime since;
    base::Done<Transferred> done;
  };

  void take_messages(std::vector<core::Message>& messages);
  void tick();
  void take_proposals(std::vector<Proposal>& proposals);
  void offer(Batch batch);
  bool offer_now(const Batch& batch);
  void offer_held();
  bool has_room(size_t entries, uint64_t bytes);
  void mark_disk_full(uint64_t needed_bytes);

  void settle();
  bool advance();
  bool save(core::Output& output);
  void send(std::vector<core::Message> messages);
  void hand_out(Index from, Index to);
  void change_members(const core::Entry& entry);
  void tell_lost();
  void tell_leadership();
  void end_transfers();
  void expire();
  void forget();
  void fail(const std::string& why);

  const NodeOptions options_;
  const NodeParts parts_;
  core::HardState state_;  // the last one that Raft gave out
  core::Raft raft_;
  bool failed_ = false;
  std::optional<uint64_t> needed_bytes_;  // set while the disk is full
  base::MonotonicTime full_until_;        // at least

  base::MonotonicTime now_, ticked_;
  std::vector<Held> held_;  // no leader has taken these
  Outcomes outcomes_;
  Barriers barriers_;
  std::vector<Transfer> transfers_;
  Lost lost_;                       // to be told
  std::vector<Committed> handing_;  // scratch
  size_t unsaved_entries_ = 0;      // taken in since settle()
  uint64_t unsaved_bytes_ = 0;
  MemberId told_leader_;
  Term told_term_;
};

}  // namespace keelson::node
