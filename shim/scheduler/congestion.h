// Whether floods and large transfers delay the small requests of this member's other callers, the
// bystanders. Thread-safe and lock-free.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cmath>
#include <cstdint>
#include <utility>

#include "api/base/clock.h"
#include "api/base/seconds.h"

namespace keelson::scheduler {

// The hash of a user's name, a certificate's common name or a connection's address.
using CallerId = uint64_t;

// Something that counts for a moment after it was last seen.
class Recently {
 public:
  void set(base::MonotonicTime now) { until_ = now.since_start + std::chrono::milliseconds(500); }
  bool is_set(base::MonotonicTime now) const { return now.since_start < until_.load(); }

 private:
  std::atomic<base::Duration> until_{};
};

struct Congestion {
  // So many requests in time make up for a slow one, since an idle store has slow ones too.
  static constexpr int64_t kSlowWeight = 64;

  // Two callers may share an entry. One is then no bystander while the other floods.
  Recently& flooding(CallerId caller) { return floods[caller % floods.size()]; }
  void record_bystander(bool slow) {
    harm += slow ? kSlowWeight : -1;
    ++bystander_requests;
  }

  std::array<Recently, 4096> floods;
  Recently loaded;   // by any flood or large transfer
  Recently delayed;  // small requests are slow on average, whoever makes them
  std::atomic<int64_t> harm{0}, bystander_requests{0};
};

// Follows Congestion::harm for one rate. Each slow request of a bystander lowers that rate, and
// time raises it, so a probe with one request per second costs others next to nothing. Not
// thread-safe.
class Feedback {
 public:
  // What to multiply the rate by, for the time since the last call.
  double factor(const Congestion& congestion, base::MonotonicTime now) {
    constexpr double kHalvingsPerSlowRequest = 0.4, kDoublingsPerSecond = 0.75;
    const int64_t harm = congestion.harm;
    const double seconds = base::seconds(now - std::exchange(time_, now));
    const double slow =
        static_cast<double>(harm - std::exchange(harm_, harm)) / Congestion::kSlowWeight;
    // One stall delays many requests at once, and must not count for each.
    const double halvings = std::clamp(slow * kHalvingsPerSlowRequest, -1.0, 1.5);
    return std::exp2(std::min(seconds * kDoublingsPerSecond - halvings, 32.0));
  }

 private:
  int64_t harm_ = 0;
  base::MonotonicTime time_;
};

// REQUIRES: per_second > 0.
inline base::Duration time_at_rate(int64_t amount, double per_second) {
  return base::Duration(static_cast<int64_t>(1e9 * static_cast<double>(amount) / per_second));
}

}  // namespace keelson::scheduler
