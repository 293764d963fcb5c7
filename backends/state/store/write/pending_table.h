// The proposals that have no outcome yet, found again by their id when the log hands them out.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/base/mutex.h"
#include "api/model/requests.h"
#include "api/model/store.h"
#include "backends/contract/log.h"

namespace keelson::store {

struct Pending {
  model::Command command;
  base::Done<model::Reply> done;
  base::MonotonicTime started;
  size_t bytes = 0;  // of the encoded command
};

struct PendingLimits {
  size_t count = 0;
  size_t bytes = 0;
  // Lease revocations may use twice the limits, so that leases still expire under overload.
  bool prioritize_revokes = false;
};

// Thread-safe; the mutex is only ever held for a few moves. Ids count up from 1 and leave in about
// the order in which they came, so a ring indexed by id serves as the table.
class PendingTable {
 public:
  explicit PendingTable(PendingLimits limits) : limits_(limits) {}

  // The id of the new entry, or 0 when the table is full (`entry` is then left as it was).
  backends::ProposalId add(Pending& entry);

  // Takes out several entries under one lock; used as
  //   { auto taker = table.taker(); for (...) if (auto p = taker.take(id)) ... }
  class Taker {
   public:
    explicit Taker(PendingTable& table) ABSL_NO_THREAD_SAFETY_ANALYSIS : table_(table),
                                                                         lock_(table.mutex_) {}
    std::optional<Pending> take(backends::ProposalId id) ABSL_NO_THREAD_SAFETY_ANALYSIS {
      return table_.take(id);
    }

   private:
    PendingTable& table_;
    base::Lock lock_;
  };
  Taker taker() { return Taker(*this); }

  // Takes out everything that started before `limit`, oldest first. Their commands may still come
  // out of the log; then they are decoded from there.
  std::vector<Pending> expire(base::MonotonicTime limit);
  std::vector<Pending> take_all();
  size_t size() const;
  // Whether the entry is in the table, and its client has not given up.
  bool is_awaited(backends::ProposalId id) const;

 private:
  std::optional<Pending> take(backends::ProposalId id) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void drop_front() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const PendingLimits limits_;
  mutable base::Mutex mutex_;
  // slots_[i] has id first_ + i
  std::deque<std::optional<Pending>> slots_ ABSL_GUARDED_BY(mutex_);
  backends::ProposalId first_ ABSL_GUARDED_BY(mutex_) = 1;
  size_t count_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace keelson::store
