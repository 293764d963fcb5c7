// Keeps the data within its bounds: refuses what would make it grow beyond them, raises the NOSPACE
// alarm then, and takes it back once there is room again.
//
// A command is refused only before it goes into the log; committed entries are always applied.
// Members and SQL instances may have different limits. They agree through the alarm, which is in
// the log: each raises its own, and leaves those of other members and live instances alone.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

#include "api/base/done.h"
#include "api/model/requests.h"
#include "api/model/store.h"
#include "backends/state/store/apply/apply_lock.h"
#include "backends/state/store/common.h"
#include "backends/state/store/write/propose.h"

namespace keelson::store {

// What etcd charges against the quota for a command: puts, transactions with a put in either
// branch, lease grants. 0 for everything else, which a full store goes on taking.
int64_t space_cost(const model::Command& command);

// The bounds are StoreOptions::quota_bytes and memory_limit_bytes.
class SpaceWatch {
 public:
  SpaceWatch(Common& common, Propose propose);

  // Whether there is room for the command. Clears an obsolete alarm ahead of it. Thread-safe.
  bool admits(const model::Command& command);
  // Answers a command that was not admitted; the alarm is up by then. Thread-safe.
  void refuse(base::Done<model::Reply> done);
  // From time to time: takes back the alarm of this process, and of those that
  // are gone for good, once there is room again. That is when a tenth of each bound is free and the
  // data has shrunk since the refusal: a request that finds no room in a half-full store does not
  // raise the alarm over and over. An alarm that a client has raised in a store with room stays.
  //
  // Scripts written for etcd compact, defragment and expect `alarm disarm` to report the alarm. So
  // a sole writer, which sees every write first, keeps it until the next write or for 10 seconds.
  void look() KEELSON_WITH_TURN;
  // After each batch: raises this member's alarm if writes that others admitted have taken it to
  // one of its limits. If the proposal fails, it is retried after the next look().
  void enforce_limits() KEELSON_WITH_TURN;

 private:
  struct Occupied {
    int64_t rows = 0, memory = 0;
  };
  Occupied occupied() const;
  bool own_alarm_raised() const;
  bool answers_for(MemberId member) const;
  bool nearly_full(const Occupied& now) const;
  // The member whose alarm this process should clear.
  std::optional<MemberId> obsolete_alarm() KEELSON_WITH_TURN;
  void clear(MemberId member);
  void propose(MemberId member, model::AlarmAction action, base::Done<model::Reply> done);

  Common& common_;
  const int64_t quota_, memory_;  // the bounds; 0: none
  const Propose propose_;
  std::atomic<bool> busy_{false};         // an alarm is on its way up or down
  std::atomic<bool> backing_off_{false};  // enforce_limits() has failed since the last look()
  std::atomic<bool> obsolete_{false};     // the own alarm is kept although there is room
  base::MonotonicTime keep_until_ KEELSON_OF_TURN;  // while obsolete_
  // The rows must be below this for the alarm to go; 0: this process has not met a full store.
  std::atomic<int64_t> room_below_{0};
};

}  // namespace keelson::store
