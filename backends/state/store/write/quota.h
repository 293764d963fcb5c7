// Enforces StoreOptions::quota_bytes, memory_limit_bytes and the log's disk space: rejects writes
// that would exceed them, raises the NOSPACE alarm, and clears it once there is space again.
//
// A command is rejected only before it goes into the log; committed entries are always applied.
// Members and SQL instances may have different limits. They agree through the alarm, which is in
// the log: each raises and clears its own. That of an absent member is cleared by the leader, and
// that of an instance that is gone by the others. An alarm that a client has raised stays, see
// alarm_may_end().
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

#include "api/base/done.h"
#include "api/model/alarm_origin.h"
#include "api/model/requests.h"
#include "api/model/store.h"
#include "backends/contract/log.h"
#include "backends/state/store/apply/engine_slot.h"
#include "backends/state/store/environment.h"
#include "backends/state/store/interfaces.h"
#include "backends/state/store/local_member.h"
#include "backends/state/store/log_state.h"
#include "backends/state/store/write/absent_members.h"

namespace keelson::store {

// The bytes that etcd charges against the quota for puts, transactions with a put in either branch,
// and lease grants. 0 for all other commands, which a full store still admits.
int64_t space_cost(const model::Command& command);

// What a process that has free space knows about a NOSPACE alarm.
struct AlarmEvidence {
  model::AlarmOrigin origin = model::AlarmOrigin::kUnknown;
  bool space_was_freed = false;  // this process has seen the store full, or nearly so, before
  bool raiser_is_gone = false;   // the alarm is older than this process, or its member is absent
};
// Whether the alarm ends without `alarm disarm`. One of unknown origin may be a client's, so it
// ends only after a lack of space was seen.
bool alarm_may_end(const AlarmEvidence& evidence);

class Quota {
 public:
  struct Dependencies {
    backends::Log& log;
    const LocalMember& member;
    const LogState& log_state;
    const EngineSlot& slot;
    Proposer& proposer;
  };
  Quota(const Environment& env, const Dependencies& deps);

  // Whether there is space for the command. Clears an obsolete alarm ahead of it. Thread-safe.
  bool admits(const model::Command& command);
  // A delete makes the index grow until the next compaction, and may exceed the limit a little.
  bool admits_tombstones(int64_t bytes) const;
  // Fails a command that was not admitted, after raising the alarm. Thread-safe.
  void reject(base::Done<model::Reply> done);
  // Call it periodically. Clears an alarm once a
  // tenth of each limit is free and the data has shrunk since the rejection. So a request that is
  // too large for a half-full store does not raise the alarm over and over.
  //
  // Scripts written for etcd compact, defragment and expect `alarm disarm` to report the alarm. So
  // a sole writer, which sees every write first, keeps it until the next write or for 10 seconds.
  void check_alarm() KEELSON_APPLY_LOCKED;
  // Call it when the process has caught up after its start. The limits or the disk may have
  // changed, so an alarm that a member raised earlier lasts only while the store is nearly full.
  void adopt_alarms() KEELSON_APPLY_LOCKED;
  // After each batch: raises this member's alarm if writes that others admitted have taken it to
  // one of its limits. If the proposal fails, it is retried after the next check_alarm().
  void enforce_limits() KEELSON_APPLY_LOCKED;

 private:
  struct Usage {
    int64_t rows = 0, memory = 0;  // bytes
    backends::DiskSpace disk = backends::DiskSpace::kEnough;
  };
  Usage usage() const;
  void log_disk_exhausted() const;
  bool own_alarm_raised() const;
  bool own_alarm_is_a_clients() const;
  bool may_clear(MemberId member) const;
  bool nearly_full(const Usage& now) const;
  // The member whose alarm this process should clear.
  std::optional<MemberId> obsolete_alarm() KEELSON_APPLY_LOCKED;
  void clear(MemberId member);
  void propose(MemberId member, model::AlarmAction action, base::Done<model::Reply> done);

  const Environment env_;
  const Dependencies deps_;
  const int64_t quota_, memory_;          // the limits; 0: none
  std::atomic<bool> busy_{false};         // a proposal to raise or clear an alarm is pending
  std::atomic<bool> backing_off_{false};  // enforce_limits() has failed since check_alarm()
  std::atomic<bool> obsolete_{false};     // the own alarm is kept although there is space
  base::MonotonicTime keep_until_ ABSL_GUARDED_BY(apply_lock);  // while obsolete_
  // Alarms that members raised before this process started may still be active.
  bool inherited_ ABSL_GUARDED_BY(apply_lock) = false;
  AbsentMembers absent_;
  // The alarm is cleared only below this many bytes of rows; 0: the store has not been full.
  std::atomic<int64_t> clear_below_{0};
};

}  // namespace keelson::store
