#include "shim/scheduler/bandwidth.h"

#include <algorithm>

namespace keelson::scheduler {

base::Duration Bandwidth::charge(CallerId caller, size_t bytes, base::MonotonicTime now) {
  // Timers fire up to this late, which must not lower the rate.
  constexpr base::Duration kSlack = std::chrono::milliseconds(5);
  constexpr base::Duration kForgottenAfter = std::chrono::seconds(10);
  congestion_.loaded.set(now);
  const base::Lock lock(mutex_);
  if (now >= next_cleanup_) {
    absl::erase_if(
        shares_, [&](const auto& each) { return each.second.paid_until + kForgottenAfter < now; });
    next_cleanup_ = now + kForgottenAfter;
  }
  Share& share = shares_.try_emplace(caller, Share{max_rate_}).first->second;
  share.rate =
      std::clamp(share.rate * share.feedback.factor(congestion_, now), min_rate_, max_rate_);
  share.paid_until = std::max(share.paid_until, now + -kSlack);
  if (share.rate < max_rate_ || congestion_.delayed.is_set(now))
    share.paid_until = share.paid_until + time_at_rate(static_cast<int64_t>(bytes), share.rate);
  return std::max(share.paid_until - now, base::Duration(0));
}

}  // namespace keelson::scheduler
