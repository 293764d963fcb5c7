// Enforces StoreOptions::quota_bytes, memory_limit_bytes and the log's disk space: rejects writes
// that would exceed them, raises the NOSPACE alarm, and clears it once there is space again.
//
// A command is rejected only before it goes into the log; committed entries are always applied.
// Members and SQL instances may have different limits. They agree through the alarm, which is in
// the log: each raises and clears its own. That of an absent member is cleared by the leader, and
// that of an instance that is gone by the others. alarm_rule.h decides when.
#pragma once

#include <atomic>
#include <cstdint>

#include "api/base/done.h"
#include "api/model/requests.h"
#include "api/model/store.h"
#include "backends/contract/log.h"
#include "backends/state/store/apply/engine_slot.h"
#include "backends/state/store/environment.h"
#include "backends/state/store/interfaces.h"
#include "backends/state/store/local_member.h"
#include "backends/state/store/log_state.h"
#include "backends/state/store/write/absent_members.h"
#include "backends/state/store/write/alarm_rule.h"

namespace keelson::store {

// The bytes that etcd charges against the quota for puts, transactions with a put in either branch,
// and lease grants. 0 for all other commands, which a full store still admits.
int64_t space_cost(const model::Command& command);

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
  // Call it periodically. Clears an alarm that is obsolete.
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
  // This process's last proposal to raise or clear an alarm.
  enum class Proposal : uint8_t {
    kNone,
    kPending,
    kFailed,  // that of enforce_limits(), which waits for the next check_alarm()
  };
  // The first alarm that may end, or else kHold if one is this process's to clear.
  struct Review {
    AlarmStep step = AlarmStep::kLeave;
    MemberId member = MemberId();
  };

  Usage usage() const;
  // Whether the memory or the disk is used up, so that not even the smallest write fits.
  bool is_exhausted(const Usage& now) const;
  bool is_nearly_full(const Usage& now) const;
  void log_disk_exhausted() const;
  bool own_alarm_raised() const;
  bool own_alarm_is_a_clients() const;
  bool is_absent(MemberId member) const;
  bool is_sole_writer() const;
  Review review_alarms(const Usage& now, int64_t clear_below) KEELSON_APPLY_LOCKED;
  // Whether an alarm that waits for the next write has waited long enough.
  bool has_lingered() KEELSON_APPLY_LOCKED;
  // False if a proposal is pending. Otherwise the caller must end the state kPending.
  bool begin_proposal() { return proposal_.exchange(Proposal::kPending) != Proposal::kPending; }
  void clear(MemberId member);
  void propose(MemberId member, model::AlarmAction action, base::Done<model::Reply> done);

  const Environment env_;
  const Dependencies deps_;
  const int64_t quota_, memory_;  // the limits; INT64_MAX: none
  std::atomic<Proposal> proposal_{Proposal::kNone};
  std::atomic<bool> lingers_{false};  // the own alarm is in AlarmStep::kClearAtNextWrite
  base::MonotonicTime lingers_until_ ABSL_GUARDED_BY(apply_lock);
  // Alarms that members raised before this process started may still be active.
  bool inherited_ ABSL_GUARDED_BY(apply_lock) = false;
  AbsentMembers absent_;
  // The alarm is cleared only below this many bytes of rows; 0: the store has not been full.
  std::atomic<int64_t> clear_below_{0};
};

}  // namespace keelson::store
