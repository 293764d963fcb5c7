// Bounds the memory of the requests that wait for the log or for a thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>

namespace keelson::auth {

// Thread-safe.
class RequestBudget {
 public:
  // Each request counts as its size plus kRequestOverhead: about 16,000 small ones fit.
  static constexpr size_t kMaxBytes = size_t{64} << 20, kRequestOverhead = 4096;
  // Holds a request's share of kMaxBytes until it is destroyed. Must not outlive the budget.
  using Reservation = std::shared_ptr<void>;

  // Null if the budget is used up. A request holds one from its arrival to its last job.
  Reservation reserve(size_t bytes) {
    bytes += kRequestOverhead;
    const bool full = reserved_.fetch_add(bytes) >= kMaxBytes;
    Reservation reservation(this, [bytes](RequestBudget* budget) { budget->reserved_ -= bytes; });
    return full ? nullptr : reservation;
  }

 private:
  std::atomic<size_t> reserved_{0};
};

}  // namespace keelson::auth
