// Tells which members have been silent to the leader for a while, or are removed. They cannot clear
// their own NOSPACE alarm. Pure and thread-safe.
#pragma once

#include <chrono>
#include <map>
#include <utility>

#include "api/base/clock.h"
#include "api/base/mutex.h"
#include "backends/contract/raft_membership.h"

namespace keelson::store {

class AbsentMembers {
 public:
  // Longer than a restart takes, so that a member's limits hold through one.
  static constexpr base::Duration kSilence = std::chrono::seconds(10);
  // A longer gap between two views starts the count again.
  static constexpr base::Duration kMaxGap = std::chrono::seconds(3);

  void observe(base::MonotonicTime now, const backends::MembersView& view) {
    const base::Lock lock(mutex_);
    std::map<MemberId, base::MonotonicTime> before = std::exchange(silent_since_, {});
    if (now - std::exchange(observed_, now) > kMaxGap) before.clear();
    if (!view.leads) return;
    for (const MemberId id : view.silent) silent_since_[id] = before.emplace(id, now).first->second;
  }
  bool contains(base::MonotonicTime now, MemberId id) const {
    const base::Lock lock(mutex_);
    const auto found = silent_since_.find(id);
    return found != silent_since_.end() && now - observed_ <= kMaxGap &&
           observed_ - found->second >= kSilence;
  }

 private:
  mutable base::Mutex mutex_;
  std::map<MemberId, base::MonotonicTime> silent_since_ ABSL_GUARDED_BY(mutex_);
  base::MonotonicTime observed_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::store
