// The state machine: keys with their revisions, transactions, leases, alarms and membership rows,
// moved only by commands of the log. Pure: no I/O, no clock, no threads, no randomness; the same
// commands give the same state and the same answers everywhere (etcd's apply rules, see
// docs/formats/ and the conformance scripts).
//
// Values may be evicted to a ValueStore. Only calls that say so wait for it.
//
// Threads: one thread at a time is the writer and calls the methods marked [writer] (the store
// chooses it); any number of readers call those marked [reader] at the same time. Readers see the
// state of the last publish(). Reads of keys take no lock and never wait for the writer. Leases
// have a short mutex that both sides take, and whoever pins rows (a checkpoint, a hash) waits for
// the slice of removal that is under way.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "api/base/clock.h"
#include "api/base/heap.h"
#include "api/model/alarm_origin.h"
#include "api/model/cluster.h"
#include "api/model/event.h"
#include "api/model/requests.h"
#include "api/model/store.h"
#include "backends/contract/checkpoint.h"
#include "backends/state/engine/engine_options.h"

namespace keelson::engine {

// Levels of the commands' meaning, see model::SettingsRequest: what a log begins with, one that may
// hold sealed data, and one that may hold revision bumps.
inline constexpr uint64_t kFirstLevel = 1, kSealedLevel = 2, kRevisionBumpLevel = 3;
inline constexpr uint64_t kSupportedLevel = kRevisionBumpLevel;
// No bump leads beyond it. The SQL log needs the bits above.
inline constexpr Revision kMaxBumpedRevision = Revision{1} << 60;

// Its gRPC code is Unavailable, so clients retry.
inline constexpr model::Error kKeysReleased = model::Error::kTimeoutWaitAppliedIndex;

// The progress of one pass of Engine::relocate_slice() over the revisions up to `last`.
struct Relocation {
  Revision last = 0;
  Revision main = 0;  // with `sub`, the next row
  uint32_t sub = 0;
  bool done = false;
};

// The outcome of one applied command, in the shape of model::Reply.
struct Applied {
  model::Error error = model::Error::kNone;
  Revision revision = 0;               // for the response header
  std::string body;                    // the response without its header field
  base::Reservation memory = nullptr;  // for a large `body`
  std::vector<model::RecordRef> records = {};
};

struct AuthStatus {
  bool enabled = false;
  bool unchecked_writes = false;  // see backends/contract/formats/auth_rows.h
  uint64_t revision = 0;
  friend bool operator==(const AuthStatus&, const AuthStatus&) = default;
};

struct ExpiredLease {
  LeaseId id = 0;
  Index renewal;  // its last one; see model::LeaseExpireRequest
};

// Whether the revokes and lease checkpoints that this member has proposed may yet be applied.
enum class LeaseProposals : uint8_t { kSettled, kPending };

// What a renewal met; see Engine::renew_lease().
struct LeaseRenewal {
  int64_t ttl = -1;           // seconds, as granted; -1: there is no such lease
  bool expired = false;       // past its deadline: not renewed, its revoke is on the way
  bool checkpointed = false;  // its row names a remainder, which the renewal makes wrong
};

class Engine {
 public:
  explicit Engine(EngineOptions options);
  ~Engine();
  Engine(const Engine&) = delete;
  Engine& operator=(const Engine&) = delete;

  // --- [writer] ---

  // Applies the entry at `index`. `now` only sets lease deadlines; it never decides an outcome.
  // Events of the change are kept until publish(). A command that etcd would refuse at apply
  // returns its error and changes nothing. An entry at or below the last one is passed over.
  // kValueUnreadable and kResponseExceedsMemory only concern the response: the change was made.
  // REQUIRES: an extension command only with EngineOptions::leaderless; not Evicted::kFail.
  Applied apply(const model::Command& command, Index index, Term term, base::MonotonicTime now,
                Evicted evicted = Evicted::kLoad);
  // An error once the log has set a feature level that this version does not support, or an entry's
  // outcome depends on an unreadable value. The state stays that of the previous entry, and no
  // later entry is applied.
  const absl::Status& halted() const;
  // As of the last applied entry, published or not.
  AuthStatus auth_status() const;
  bool ignores_force_disable(uint64_t value) const;  // see backends/contract/formats/auth_rows.h
  std::shared_ptr<const model::AuthRules> applied_auth_rules() const;

  // Events since the last publish(), one element per revision. The span stays valid over that
  // publish() and until the next apply() or restore(): the store hands them on once they are
  // visible.
  std::span<const model::RevisionEvents> unpublished_events() const;
  // Makes everything applied visible to readers; returns the current revision.
  Revision publish();

  // Does a bounded slice (at most `max_entries` entries of the revision log looked at) of pending
  // compaction and reclamation work. True while work remains. While a CheckpointSource or a pending
  // compaction hash pins rows, removal waits and this returns false for it.
  // Call it between publishes: with changes applied but not published it only reclaims.
  bool work_slice(size_t max_entries);
  bool reclaim_slice(size_t max_entries);  // the same without compaction
  // Copies a bounded number of records out of sparse slabs of `heap`; no reader can tell. False if
  // it must be called again later: rows are pinned, or changes are not published yet.
  bool relocate_slice(Relocation& pass, base::Heap& heap);
  // Caches the values that readers have loaded, and evicts others to stay within CacheOptions. The
  // work is in proportion to what was added since the last call. True if it can evict more at once.
  bool cache_slice();
  // Of records that have left the state and wait for a reader; not in resident_bytes().
  int64_t retired_bytes() const;
  // Rows that compactions have removed since the start.
  uint64_t rows_removed() const;
  // Physical removal of the compaction to `revision` is finished (for physical=true callers).
  bool compaction_finished(Revision revision) const;
  // Whether a published compaction waits for its hash. Its rows are not removed before that: have
  // compute_compaction_hash() called on another thread.
  bool compaction_hash_pending() const;

  // Lease clock (leader duty, or any process's). Leases whose deadline is at or before `now`, at
  // most `max`; a lease named once is not named again for `retry`, in case its revoke is lost.
  std::vector<ExpiredLease> expired_leases(base::MonotonicTime now, size_t max,
                                           base::Duration retry);
  // Re-arms every deadline to the full TTL plus `extension` (new leader, gap in the log's
  // progress). A lease whose revoke may be pending stays expired.
  void rearm_leases(base::MonotonicTime now, base::Duration extension, LeaseProposals proposals);
  // Moves every deadline `delay` later.
  void postpone_leases(base::Duration delay);
  // See LeaseTable::begin_checkpoint().
  model::LeaseCheckpointRequest begin_lease_checkpoint(base::MonotonicTime now,
                                                       base::Duration interval, size_t max,
                                                       std::optional<LeaseId>& cursor);

  // "" or the first broken invariant (numbered at the types). For tests; walks everything.
  std::string check() const;

  // Replaces all state. REQUIRES: no reader is inside a [reader] call and no source is alive.
  // An error leaves the state unchanged: DataLoss for a corrupt row, FailedPrecondition for an
  // unsupported feature level, ResourceExhausted before the state outgrows `max_bytes` (0: no
  // limit).
  absl::Status restore(backends::CheckpointReader& rows, base::MonotonicTime now,
                       int64_t max_bytes = 0);

  // --- [reader] ---

  Revision revision() const;          // published
  Revision compact_revision() const;  // -1 before any compaction
  Index applied_index() const;
  Term applied_term() const;
  int64_t live_keys() const;
  int64_t live_keys(model::KeyRange range) const;
  int64_t live_bytes(std::string_view key) const;  // with its value; 0 if it does not exist
  int64_t resident_bytes() const;                  // what the engine's data occupies
  int64_t cached_bytes() const;    // the part of that which eviction can free, now or once stored
  int64_t required_bytes() const;  // the rest; all of it while the ValueStore is failing
  backends::ValueStore* values() const;  // of CacheOptions
  int64_t live_row_bytes() const;        // key and value bytes of all rows, for db size figures

  // An empty engine with the same options, plus EngineOptions::placeholder.
  std::unique_ptr<Engine> make_placeholder() const;
  bool is_placeholder() const;

  // Evaluates a Range: error, or revision and body (kvs, more, count).
  Applied range(const model::RangeRequest& request, Evicted evicted = Evicted::kLoad,
                MemoryTicket* ticket = nullptr) const;
  // A transaction of ranges. REQUIRES: read_only(txn).
  Applied read_txn(const model::TxnRequest& txn, Evicted evicted = Evicted::kLoad,
                   MemoryTicket* ticket = nullptr) const;
  static bool read_only(const model::TxnRequest& txn);

  // A chunked read pinned to a revision. The cursor must not outlive the engine. `evicted` applies
  // to RangeCursor::next(). next_from_disk() and a sort by value load on the calling thread. The
  // former overdraws the memory budget, so its caller reserves.
  model::Error open_cursor(const model::RangeRequest& request,
                           std::unique_ptr<model::RangeCursor>& out,
                           Evicted evicted = Evicted::kLoad) const;

  // These three are as in model::Store.
  model::HistoryChunk history(const model::HistoryRequest& request,
                              Evicted evicted = Evicted::kLoad,
                              MemoryTicket* ticket = nullptr) const;
  model::RecordRef load_value(const model::Record& evicted) const;
  model::DeletedKey first_deleted(model::KeyRange range) const;
  // Loads and offers to the cache what touches_evicted() finds.
  model::Error preload(const model::Command& command) const;
  // Whether the command names a single key, not in a range, whose value is evicted.
  bool touches_evicted(const model::Command& command) const;

  // About how much memory applying the command would take now, for its response and its tombstones.
  // The total is 0 if it is too little to reserve.
  WriteMemory memory_for(const model::Command& command) const;

  // etcd's Maintenance.HashKV and Hash; walk the rows in the calling thread, in chunks.
  model::HashReply hash_kv(Revision revision) const;
  model::HashReply hash() const;
  // Computes and stores the hash of the pending compaction, then lets removal go on.
  void compute_compaction_hash();
  // Whether a compaction has rows to remove that nothing but a pin holds back.
  bool removal_due() const;
  // [writer] For the end of recovery: etcd keeps these hashes in memory only, so a compaction of an
  // earlier run has none.
  void forget_compaction_hashes();

  // Leases: reads of deadlines are local and guarded by a short mutex of their own, and so are the
  // renewals of a log with a leader. Remaining TTLs are rounded down to seconds as etcd does.
  LeaseRenewal renew_lease(LeaseId id, base::MonotonicTime now);
  bool lease_exists(LeaseId id) const;
  model::LeaseInfo lease_info(LeaseId id, bool keys, base::MonotonicTime now) const;
  std::vector<LeaseId> lease_ids() const;

  std::shared_ptr<const model::AuthRules> auth_rules() const;
  // kNone if auth is disabled or the caller is permitted, else etcd's error.
  model::Error authorize(const model::Caller& caller, const model::RangeRequest& request) const;
  model::Error authorize(const model::Caller& caller, const model::TxnRequest& txn) const;
  model::Error authorize(const model::Caller& caller, model::Access access, LeaseId lease) const;

  std::vector<model::AlarmMember> alarms() const;
  model::SpaceAlarms space_alarms() const;
  std::vector<model::Member> members() const;
  std::string cluster_version() const;  // "" before it is decided
  std::string storage_version() const;  // of the files that a checkpoint makes
  model::Downgrade downgrade() const;
  std::optional<model::SettingsRequest> settings() const;

  // Pins the published state, and loads evicted values. REQUIRES: destroyed before the engine.
  std::unique_ptr<backends::CheckpointSource> checkpoint() const;
  // See LogListener::unpinned_checkpoint().
  std::unique_ptr<backends::CheckpointSource> unpinned_checkpoint() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace keelson::engine
