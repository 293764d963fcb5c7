#include "shim/scheduler/bandwidth.h"

#include <algorithm>

namespace keelson::scheduler {

// Busy bystanders delay each other, and would gain nothing if transfers got less than this.
double Bandwidth::lowest_rate(base::MonotonicTime now) {
  constexpr double kBytesPerRequest = 16 << 10;  // cost about half as much as a write
  const base::Duration elapsed = now - bystanders_.time;
  if (elapsed >= std::chrono::milliseconds(100)) {
    const int64_t requests = congestion_.bystander_requests;
    bystanders_ = {now, requests,
                   static_cast<double>(requests - bystanders_.requests) / base::seconds(elapsed)};
  }
  return std::clamp(bystanders_.per_second * kBytesPerRequest, min_rate_, max_rate_);
}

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
      std::clamp(share.rate * share.feedback.factor(congestion_, now), lowest_rate(now), max_rate_);
  share.paid_until = std::max(share.paid_until, now + -kSlack);
  if (share.rate < max_rate_ || congestion_.delayed.is_set(now))
    share.paid_until = share.paid_until + time_at_rate(static_cast<int64_t>(bytes), share.rate);
  return std::max(share.paid_until - now, base::Duration(0));
}

}  // namespace keelson::scheduler
