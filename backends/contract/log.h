// The contract between the store and a backend: one ordered, durable log of commands.
//
// The store appends proposals. The log orders them, makes them durable and delivers them to the
// store's LogListener, which applies them. A log knows nothing of keys: commands are opaque bytes.
//
//   A write: append(), on_committed(), the store applies it, on_applied(), the response.
//   A read: read_barrier(), the store waits until it has applied that index, and reads its own
//   state. The log is not asked for data.
//
// Every log keeps these rules. tests/backends/contract checks them.
//   1. Committed entries are durable, and are delivered once, in order and without gaps. Only
//      on_install() skips entries or takes them back.
//   2. A proposal that was appended before stop() is committed or has failed when that returns.
//   3. A barrier's index covers every write that was acknowledged before it, by any process.
//   4. Listener calls come one at a time, except where noted, and none after stop() has returned.
//
// A log is one of three kinds:
//   - One member that always leads. It implements only Log. Its first entry adds that member, and
//     it refuses all changes but an update of it (sole_member.h). tests/example_log is one.
//   - A Raft cluster, even of one member, which also has a RaftMembership.
//   - Instances without a leader on one database, which also have a SharedDatabase.
//
// The store copes with proposals whose outcome is unknown, barriers that fail or wait, changes of
// the leader, and checkpoints that replace its state. tests/support/hostile_log.h does all of
// these.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/base/ids.h"
#include "api/model/errors.h"
#include "api/model/requests.h"
#include "backends/contract/checkpoint.h"
#include "backends/contract/raft_membership.h"
#include "backends/contract/shared_database.h"
#include "backends/contract/storage.h"

namespace keelson::backends {

// Chosen by the store, and unique within the process. Never 0.
using ProposalId = uint64_t;

struct Proposal {
  ProposalId id = 0;
  std::string data;
  // If set, a membership change in place of `data`. Never on a SharedDatabase.
  std::shared_ptr<const model::MembershipChange> change = nullptr;
  // If set, the log refuses the proposal unless this process leads in that term, so that a lease
  // expiry takes no effect under another leader. A log whose term is constant can ignore it.
  Term only_in = Term();
};

enum class EntryKind : uint8_t {
  kCommand,     // `data` is set
  kMembership,  // `membership` is set; each log has its own encoding of it
  kEmpty,       // a new leader's first entry, or one that replaces a rejected membership change
};

// The views are valid during on_committed().
struct LogEntry {
  Index index;  // from 1
  Term term;    // never decreases
  EntryKind kind = EntryKind::kCommand;
  std::string_view data;
  const model::MembershipChange* membership = nullptr;
  ProposalId proposal = 0;  // 0: proposed by another process, or before a restart
  // Optional. It keeps `data` alive after the call, which saves the store a copy.
  std::shared_ptr<const void> owner = nullptr;
};

enum class AppendFailure {
  kRefused,  // it is not in the log, and never will be
  kNoSpace,  // likewise, because the disk is almost full; smaller proposals may still fit
  kUnknown,  // it may have been committed, or may still be; the store does not retry it
};

// On a SharedDatabase it is {self, true, 1} while the instance can use the database, and
// {0, false, 1} while it cannot. It is reported again after every outage.
struct Leadership {
  MemberId leader;         // 0: unknown
  bool is_leader = false;  // this process expires and renews leases
  Term term;
};

// The store's side. Called on threads of the log; only on_install() blocks for long.
class LogListener {
 public:
  virtual ~LogListener() = default;

  // Delivers consecutive committed entries. The store may apply them within the call, and then
  // calls the log from it, so the log must not hold a lock that its other methods take.
  virtual void on_committed(std::span<const LogEntry> entries) = 0;
  // After kUnknown a proposal may still be delivered, with its ID.
  virtual void on_failed(std::span<const ProposalId> proposals, AppendFailure why) = 0;
  // A leader may report no leader for a while, and then lead again in the same term.
  virtual void on_leadership(const Leadership& leadership) = 0;
  // False once nobody waits for the proposal, as after its client has given up. The log may then
  // refuse it, unless it may already be in the log.
  virtual bool is_awaited(ProposalId /*proposal*/) { return true; }

  // The rest is for logs that save checkpoints, so that they can drop old entries.

  // Replaces the whole state; the entries after source.index() follow. `went_back`: entries that
  // were delivered are no longer in the log. If source.verify() fails in the end, nothing is
  // installed: the log then fails start(), or delivers nothing until it has installed a state.
  // An older state of the same history becomes visible only once the entries have come again.
  virtual void on_install(CheckpointReader& source, bool went_back) = 0;
  // Why the saved state that start() has delivered cannot be served. The store fails its start
  // anyway; a log asks so that it does not first repair or migrate its files.
  virtual absl::Status refusal() { return absl::OkStatus(); }
  // The applied state. Compaction removes none of its rows until it is destroyed. Null during an
  // installation or while compaction has priority: ask again later. Thread-safe.
  virtual std::unique_ptr<CheckpointSource> checkpoint() = 0;
  // Likewise, but it neither waits for compaction nor delays it, so it may lack rows up to
  // CheckpointSource::removed_through(). For saving only the new rows. Thread-safe.
  virtual std::unique_ptr<CheckpointSource> unpinned_checkpoint() { return checkpoint(); }
  // ValueStore::stored_through() or failing() has changed. Thread-safe.
  virtual void on_values_stored() {}
};

// A member keeps the IDs that its data was created with. On a SharedDatabase, the cluster ID is
// the database's, and no other live instance has the member ID.
struct Identity {
  ClusterId cluster;
  MemberId member;
  friend bool operator==(const Identity&, const Identity&) = default;
};

struct BarrierReply {
  model::Error error = model::Error::kNone;
  Index index;  // a read is linearizable once this entry is applied
};

struct LogStatus {
  Index last, committed;
  Term term;
  MemberId leader;
  int64_t db_size = 0;  // bytes of the saved checkpoint; 0 if there is none
  int64_t db_size_in_use = 0;
  // Since when the saved checkpoint lacks an applied entry; none if it is current, or not tracked.
  std::optional<base::MonotonicTime> unsaved_since = std::nullopt;
  bool disk_full = false;  // writes are rejected until the operator frees space
  // The bytes by which db_size may still grow; none if that is unknown.
  std::optional<int64_t> disk_room = std::nullopt;
  uint64_t unsynced_entries = 0;   // that this member has, but its WAL does not yet
  base::Duration unsynced_for{0};  // how long the WAL's current write has taken so far
  bool disk_stalled = false;       // that is too long for a disk that is only slow
};

// Thread-safe, except for start() and stop(), which alone may wait for I/O. A `done` callback may
// run on any thread.
class Log {
 public:
  virtual ~Log() = default;

  // Recovers before it returns: on_install() if a checkpoint was saved, then on_committed() with
  // the later entries. An error is worded for the operator; only stop() may follow it.
  // REQUIRES: called once.
  virtual absl::Status start(LogListener& listener) = 0;
  // Ends the log's threads. Proposals without an outcome fail as kUnknown.
  virtual void stop() = 0;
  // Constant once start() has succeeded.
  virtual Identity identity() const = 0;
  virtual LogStatus status() = 0;

  // Queues the proposals in this order.
  virtual void append(std::vector<Proposal> proposals) = 0;
  // The store has applied this entry. It acknowledges no write before this call.
  virtual void on_applied(Index index) = 0;
  // Finds the index for a linearizable read (rule 3), like Raft's ReadIndex. It may fail with
  // kTimeout, kNoLeader, kLeaderChanged or kStopped.
  virtual void read_barrier(base::Done<BarrierReply> done) = 0;
  // Whether no other process can write, and all that others wrote earlier is applied. Reads may
  // then skip read_barrier(). If it is called anyway, it must respond inline with the index of the
  // last on_applied(). On a Raft cluster this changes with the membership.
  virtual bool sole_writer() const = 0;

  // The rest is optional.

  // These are constant, and live as long as the log. At most one of the first two is not null.
  virtual RaftMembership* raft_membership() { return nullptr; }
  virtual SharedDatabase* shared_database() { return nullptr; }
  virtual Storage& storage() {
    static Storage none;
    return none;
  }
};

}  // namespace keelson::backends
