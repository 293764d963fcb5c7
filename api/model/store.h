// The store's interface for the services in shim/, which is the same for every backend.
// backends/state/store/replicated_store.h implements it, and describes the path of a request.
//
// Thread-safe and non-blocking unless noted. A Done callback may run before the call returns, or
// later on a thread of the store or the log (api/base/done.h).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/base/memory_budget.h"
#include "api/model/errors.h"
#include "api/model/event.h"
#include "api/model/range_cursor.h"
#include "api/model/requests.h"

namespace keelson::model {

class AuthRules;  // auth.h
class SimpleTokens;

struct Reply {
  Error error = Error::kNone;
  Revision revision = 0;  // for the response header
  Term term;              // of the last applied entry
  // The encoded protobuf response without its header, which the service prepends. Reserving
  // kHeaderRoom more bytes saves a copy there. Not valid after an error.
  std::string body;
  std::string error_text = {};          // for the client, in place of the error's usual text
  base::Reservation memory = nullptr;   // for a large `body`; keep it until that is freed
  std::vector<RecordRef> records = {};  // the kvs before `body`, if the request shares records
  static constexpr size_t kHeaderRoom = 48;

  static Reply failed(Error error) {
    return {.error = error, .revision = 0, .term = {}, .body = {}};
  }
};

struct HashReply {
  Error error = Error::kNone;
  Revision revision = 0;  // current, for the header
  Term term;
  uint32_t hash = 0;
  Revision compact_revision = -1;
  Revision hash_revision = 0;
};

struct LeaseInfo {
  LeaseId id = 0;
  int64_t granted_ttl = 0;        // seconds; 0 when there is no such lease
  int64_t remaining_ttl = -1;     // seconds; -1 when there is no such lease
  std::vector<std::string> keys;  // sorted; only when asked for
};

struct LeaseReply {
  Error error = Error::kNone;
  Revision revision = 0;
  Term term;
  LeaseInfo lease;
  base::Reservation memory = nullptr;  // of a long list of keys
};

struct AlarmMember {
  MemberId member;
  AlarmType type = AlarmType::kNone;
  friend bool operator==(const AlarmMember&, const AlarmMember&) = default;
};

// In StoreStatus::errors.
inline constexpr std::string_view kInvalidAuthTokenFault =
    "keelson: --auth-token is invalid, so nobody can log in; see the log";
inline constexpr std::string_view kRepairingFault =
    "keelson: stored values are damaged, and are being repaired";

// For Status, health and metrics. Sizes in bytes.
struct StoreStatus {
  Revision revision = 0;
  Revision compact_revision = -1;
  Term term;
  Index committed, applied;
  MemberId leader;           // 0: none known
  bool is_learner = false;   // this member has no vote yet
  bool fresh = true;         // false: linearizable reads would fail now
  bool leader_lost = false;  // none for three election timeouts, so this is no ordinary election
  bool invalid_auth_token = false;  // --auth-token is unusable; a fault while auth is required
  // A write has timed out and the log has made no progress since, or applying has stood still for
  // three election timeouts: a disk hangs. Reads that get a response are still right.
  bool stuck = false;
  bool repairing = false;      // stored values are damaged, and will be replaced
  int64_t db_size = 0;         // of the member's database file; at least db_size_in_use
  int64_t db_size_in_use = 0;  // what the quota counts: the rows of all kept revisions
  int64_t db_size_quota = 0;   // the quota, or else the db_size at which writes will stop
  int64_t keys = 0;            // live keys
  int64_t pending_proposals = 0;
  std::vector<AlarmMember> alarms;
  std::string storage_version;      // "3.7.0"
  std::vector<std::string> errors;  // faults of this member, such as a full disk
};

// Events of revisions [from, to] in `range`, stopping after `max_events` matching events or
// `max_revisions` scanned at a revision's border.
struct HistoryRequest {
  Revision from = 0, to = 0;
  KeyRange range;
  bool with_previous = false;  // fills Event::previous
  size_t max_events = 0, max_revisions = 0;
};

// Past events, read by watches that start in the past or fell behind.
struct HistoryChunk {
  Error error = Error::kNone;  // kCompacted when `from` is below the compacted revision
  // Whole revisions, ascending; events outside the asked range are left out. The spans point into
  // `events`, which is stable under move.
  std::vector<RevisionEvents> revisions;
  std::vector<Event> events;
  Revision next = 0;                   // everything below it (and >= from) has been looked at
  base::Reservation memory = nullptr;  // for a large chunk and its encoding
};

struct DeletedKey {
  Error error = Error::kNone;
  std::string key;        // "" if there is none
  Revision revision = 0;  // of the deletion
};

// Takes a snapshot: the whole state as an etcd database file, from one pinned revision. All is
// called on one thread, which is the snapshot's own: begin(), then wait() and take() in turn, then
// end(). wait() may come before begin() too. Only end() comes when there is no snapshot.
class SnapshotReceiver {
 public:
  virtual ~SnapshotReceiver() = default;
  virtual void begin(uint64_t size) = 0;  // the bytes that will come, in all
  enum class Room : uint8_t { kFree, kFull, kGone };
  // Waits until there is room for more, but no longer than `limit`: then it is still full. Gone: no
  // more is wanted.
  virtual Room wait(base::Duration limit) = 0;
  virtual void take(std::string_view bytes) = 0;  // does not wait
  virtual void end(Error error) = 0;              // kNone: all bytes were given
};

// What the health checks and other reports need.
class StoreHealth {
 public:
  virtual ~StoreHealth() = default;

  virtual StoreStatus status() = 0;
  // Whether clients must authenticate. Cheap enough for every request.
  virtual bool auth_required() const = 0;
  // Whether a quorum agrees on other data than this member's. The store itself goes on, so that
  // members can compare again; the services must refuse clients. Cheap enough for every request.
  virtual bool differs_from_quorum() const { return false; }
  // Completes once every write that was acknowledged before the call is visible to reads.
  virtual void read_barrier(base::Done<Error> done) = 0;
};

// What watches need.
class StoreHistory {
 public:
  virtual ~StoreHistory() = default;

  // Does not wait. After kValueEvicted, call history_from_disk(). kMemoryBusy is temporary.
  virtual HistoryChunk history_now(const HistoryRequest& request) = 0;
  // The caller keeps the bytes of the range until `done` is called.
  virtual void history_from_disk(const HistoryRequest& request, base::Done<HistoryChunk> done) = 0;
  // An evicted record with its value, if that can be had without waiting. Otherwise null.
  virtual RecordRef load_value(const Record& evicted) = 0;
  virtual Revision published_revision() = 0;
  virtual Revision compacted_revision() = 0;  // -1 before any compaction
  virtual Term term() = 0;                    // for response headers
};

// What the RPC services need besides.
class Store : public StoreHealth, public StoreHistory {
 public:
  // The store itself checks the caller of each range, put, delete, transaction, lease revoke and
  // auth change.

  virtual uint64_t auth_revision() const = 0;                 // cheap enough for every request
  virtual std::shared_ptr<const AuthRules> auth_rules() = 0;  // as published
  // kNone if the caller may access every key of the lease, or there is no such lease.
  virtual Error check_lease(const Caller& caller, Access access, LeaseId id) = 0;

  // Reads. The service checks a request's fields (empty key, sort options), and keeps the bytes
  // that the request refers to until `done` is called.

  // Serves any range; a linearizable one after a read barrier. `body` holds kvs, more and count.
  virtual void range(const RangeRequest& request, base::Done<Reply> done) = 0;
  // What a range has to wait for: the log, or the disk, because a value is evicted from memory.
  enum class Wait : uint8_t { kNothing, kBarrier, kDisk };
  // The fast path of range(), on the calling thread. Unless it returns kNothing, the reply is not
  // valid: call range() after kBarrier, and range_from_disk() after kDisk.
  virtual Wait range_now(const RangeRequest& request, Reply& reply) = 0;
  // As range(), without the barrier and without another attempt in memory.
  virtual void range_from_disk(const RangeRequest& request, base::Done<Reply> done) = 0;
  virtual int64_t count_keys(KeyRange range) = 0;  // live ones; quick, and checks no permission
  struct CursorReply {
    Error error = Error::kNone;
    std::unique_ptr<RangeCursor> cursor;  // null after an error
  };
  // Opens a cursor at one revision, after a read barrier unless the range is serializable.
  virtual void range_stream(const RangeRequest& request, base::Done<CursorReply> done) = 0;

  // Appends the command to the log, and responds once it is applied here; to a physical compaction
  // once its rows are removed. A transaction without writes is served as a read. The service checks
  // the request's fields. After kTimeout, kStopped, kValueUnreadable or kResponseExceedsMemory the
  // command may have taken effect; after other errors it has not. Membership changes of clients go
  // through Cluster::change_members().
  virtual void propose(Command command, base::Done<Reply> done) = 0;

  // Leases. The leader serves these; on a shared database, renewals go through the log.

  // Renews; remaining_ttl -1 and no error when the lease does not exist.
  virtual void lease_keep_alive(LeaseId id, base::Done<LeaseReply> done) = 0;
  virtual void lease_time_to_live(LeaseId id, bool keys, base::Done<LeaseReply> done) = 0;
  virtual std::vector<LeaseId> leases() = 0;  // in any order

  // As history_now(), but it waits for the disk and for memory, so not for an I/O thread.
  virtual HistoryChunk history(const HistoryRequest& request) = 0;
  // The first key of the range that is deleted, and whose last value is not compacted. Checks no
  // permission. Walks the index up to that key, so not for an I/O thread. REQUIRES: !single().
  virtual DeletedKey first_deleted(KeyRange range) = 0;

  virtual void hash(base::Done<HashReply> done) = 0;
  virtual void hash_kv(Revision revision, base::Done<HashReply> done) = 0;
  virtual void defragment(base::Done<Error> done) = 0;
  // A receiver that is slow holds back the removal of compacted revisions, so one that reads next
  // to nothing for minutes, or for which memory or space runs short, is given up: kSnapshotNotRead,
  // kSnapshotInTheWay, kSnapshotHoldsSpace.
  virtual void snapshot(std::shared_ptr<SnapshotReceiver> receiver) = 0;
};

}  // namespace keelson::model
