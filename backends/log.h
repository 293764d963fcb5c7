// The seam that every backend implements: one ordered durable log of commands.
//
// A Log orders proposals, makes them durable and hands them back committed. It knows no key:
// entries are opaque bytes (etcd's InternalRaftRequest encoding, written by engine/command_codec).
// The rules are those of a replicated log: what on_committed() hands out is durable, in order,
// without gaps, handed out once, and never taken back, except by on_install().
//
// Kinds of failure that a Log may show, all of which tests/support/hostile_log does:
//   - an append that surely did not happen (refused), or whose outcome is in doubt (unknown);
//   - a barrier that fails or waits;
//   - leadership lost and gained; no leader;
//   - installation of a foreign checkpoint under live watches; a history that went back in time.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/base/ids.h"
#include "api/model/cluster.h"
#include "api/model/errors.h"
#include "api/model/requests.h"
#include "backends/checkpoint.h"
#include "backends/value_store.h"

namespace keelson::backends {

// Chosen by the Store, unique within the process; 0 is never used.
using ProposalId = uint64_t;

// How the processes that have a log stand to each other.
enum class LogKind : uint8_t {
  kMember,    // a log of one member, which always leads
  kCluster,   // etcd's log of one or several members, of which one leads
  kFile,      // tables that one process has to itself, by the rules of those that share them
  kDatabase,  // tables that any number of processes share
};
// Nobody leads, the processes are equal: keep-alives of leases travel in the log, any process may
// propose an expiry, and the live processes are the cluster's members.
constexpr bool leaderless(LogKind kind) {
  return kind == LogKind::kFile || kind == LogKind::kDatabase;
}

struct Proposal {
  ProposalId id = 0;
  std::string data;
  // Set: a change of the cluster's members, in place of `data`. REQUIRES: !leaderless(kind()). A
  // log of one member refuses what a quorum of more would have to carry: all but an update of its
  // own.
  std::shared_ptr<const model::MembershipChange> change = nullptr;
  // Set: refused unless this process leads in that term when the log takes it. What was decided as
  // a leader is not to come true under another one.
  Term only_in = Term();
};

enum class EntryKind : uint8_t {
  kCommand,     // data is an encoded command
  kMembership,  // `membership` is set: a configuration change, decoded by the Log that owns its
                // format
  kEmpty,       // a new leader's first entry, or one in the place of a change that it refused
};

struct LogEntry {
  Index index;
  Term term;
  EntryKind kind = EntryKind::kCommand;
  std::string_view data;                                // valid during the call only
  const model::MembershipChange* membership = nullptr;  // likewise
  ProposalId proposal = 0;  // 0: not proposed by this process, or before a restart
};

// Why appended proposals will not be answered by on_committed().
enum class AppendFailure {
  kRefused,  // surely not in the log, now or later
  kUnknown,  // may have been committed or may yet be; never retried by us
};

// Of a leaderless Log: {self, true, 1} while it makes progress, {0, false} while it cannot; told
// again after every gap in its progress.
struct Leadership {
  MemberId leader;         // 0: none known
  bool is_leader = false;  // this process may propose expiries and answer for lease deadlines
  Term term;
};

// Implemented by the Store. All calls come one at a time, in order, from threads of the Log; none
// may block for long. No call comes after stop() has returned.
class LogListener {
 public:
  virtual ~LogListener() = default;
  // Consecutive committed entries. A proposal of this process is found here exactly once, or in
  // on_failed(); after kUnknown it may still come, with its id.
  virtual void on_committed(std::span<const LogEntry> entries) = 0;
  virtual void on_failed(std::span<const ProposalId> proposals, AppendFailure why) = 0;
  virtual void on_leadership(const Leadership& leadership) = 0;
  // Replace all state by this checkpoint; entries after source.index() follow. The first call at
  // start-up loads what was saved. `went_back`: entries already handed out are no longer true.
  // Nothing is installed when the source has a failure() in the end: the Log tells that itself, at
  // the start, and else hands out nothing more until it has installed a whole state.
  virtual void on_install(CheckpointReader& source, bool went_back) = 0;
  // Called once at startup, after all saved state was delivered. An error says why that state
  // cannot be served. A file-based Log modifies no file before this call.
  virtual absl::Status refusal() { return absl::OkStatus(); }
  // Asked from a thread of the Log whenever it wants to save a checkpoint: the published state,
  // with its rows held until the source is destroyed. Null, to be asked again later, while a state
  // that was installed is not the published one yet, or compaction has its turn. Thread-safe.
  virtual std::unique_ptr<CheckpointSource> checkpoint() = 0;
  // The same for the rows since the last checkpoint. It neither waits for a compaction nor delays
  // one, so a walk may miss rows up to CheckpointSource::removed_through(). Thread-safe.
  virtual std::unique_ptr<CheckpointSource> unpinned_checkpoint() { return checkpoint(); }
  // ValueStore::stored_through() has advanced, or failing() has changed. Thread-safe.
  virtual void on_values_stored() {}
};

// Who this process is. Of a member it is what its data were begun with; of a leaderless Log the
// cluster is the database, and the member an id that no other live process has.
struct Identity {
  ClusterId cluster;
  MemberId member;
  friend bool operator==(const Identity&, const Identity&) = default;
};

struct BarrierReply {
  model::Error error = model::Error::kNone;
  Index index;  // reads are linearizable once this entry is applied
};

struct LogStatus {
  Index last, committed;
  Term term;
  MemberId leader;
  int64_t db_size = 0;  // bytes of the saved checkpoint as a file; 0 if there is none
  int64_t db_size_in_use = 0;
  // Since when the saved checkpoint lacks an applied entry; none if it is current, or not tracked.
  std::optional<base::MonotonicTime> unsaved_since = std::nullopt;
  bool disk_full = false;  // writes are rejected until the operator frees space
};

// How the members stand to each other, as far as this process knows.
struct MembersView {
  bool open = false;   // members can be added and removed, for this one can reach others
  bool leads = false;  // only then `matches` says anything
  // Since when other members are heard without a pause; those that are not heard are missing.
  std::map<MemberId, base::MonotonicTime> heard_since;
  // Up to where each member surely has the leader's log on its disk, the leader among them.
  std::map<MemberId, Index> matches;
};

// Thread-safe but for start() and stop().
class Log {
 public:
  virtual ~Log() = default;

  virtual LogKind kind() const = 0;  // constant
  // Only this process can write, and has applied whatever others may have written before: no
  // barrier fails or waits, so that reads may do without. Of a cluster that may change at any time.
  virtual bool sole_writer() const {
    return kind() == LogKind::kMember || kind() == LogKind::kFile;
  }

  // Recovers: on_install() if a checkpoint was saved, then on_committed() for every committed entry
  // after it, all before it returns; then serves. An error (a locked directory, corruption,
  // foreign data) is worded for the operator; the Log may then only be destroyed.
  // REQUIRES: called once.
  virtual absl::Status start(LogListener& listener) = 0;
  // Constant from a successful start() on, which may be the one to find it.
  virtual Identity identity() const = 0;

  // For the state that on_install() is loading or has loaded last; before that, for the empty one.
  // Null: all values stay in memory. REQUIRES: before start(), or within on_install().
  virtual std::shared_ptr<ValueStore> values() { return nullptr; }

  // Queues the proposals, in this order. Never blocks on I/O.
  virtual void append(std::vector<Proposal> proposals) = 0;

  // A linearizable read barrier: answers with an index at or above every entry that was
  // acknowledged anywhere before the call. May wait, and may fail with kTimeout, kNoLeader or
  // kLeaderChanged.
  // Proposals are acknowledged after on_applied() at the earliest: a Log with a sole writer answers
  // inline with the index last given to on_applied(), so that reads never wait.
  virtual void read_barrier(base::Done<BarrierReply> done) = 0;

  // What changes of the members are judged by. `done` may come on a thread of the log. Without an
  // override: what a member says that has no way to others.
  virtual void view_members(base::Done<MembersView> done) {
    const MemberId self = identity().member;
    std::move(done)(
        {.open = false, .leads = true, .heard_since = {}, .matches = {{self, Index(1)}}});
  }

  // Hands leadership to another member that votes; `done` comes once that one leads, on any thread.
  // kNotLeader, kBadLeaderTransferee (no member, or a learner), or kTimeout, and then everything is
  // as before. To the leader itself it is done at once. REQUIRES: !leaderless(kind()).
  virtual void move_leadership(MemberId to, base::Done<model::Error> done) {
    std::move(done)(to == identity().member ? model::Error::kNone
                                            : model::Error::kBadLeaderTransferee);
  }

  // If this process leads and another one can, that one does when `done` comes; else nothing
  // happens. On any thread.
  virtual void step_down(base::Done<model::Error> done) { std::move(done)(model::Error::kNone); }

  // Told by the Store after each published batch; lets the Log release what is applied.
  virtual void on_applied(Index index) = 0;

  // Of a leaderless Log: the level of model::SettingsRequest that its entries are to have. The
  // Store sees to that when it begins, and looks again at each on_leadership().
  virtual uint64_t level() const { return 0; }

  virtual LogStatus status() = 0;
  // Gives the file system back what removed rows and entries have left, as far as that takes work
  // (`etcdctl defrag`). `done` comes when that is over, on any thread: kNone, or why it was not
  // done, and then everything is as before. Asked before the end of another call it waits for that.
  // Reads and writes go on, or wait boundedly. A log that has nothing to give back says so at once.
  virtual void reclaim(base::Done<model::Error> done) { std::move(done)(model::Error::kNone); }

  // The live processes, this one among them, ascending by id. REQUIRES: leaderless(kind()).
  virtual std::vector<model::Member> live_members() { return {}; }

  // Ends the threads. Proposals without an outcome fail as kUnknown.
  virtual void stop() = 0;
};

}  // namespace keelson::backends
