// The allowance of one rate limit, in puts or in bytes. The writes of all members drain it as they
// are applied, and those of this member already when they are admitted. Not thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>

#include "api/base/clock.h"
#include "api/base/seconds.h"
#include "shim/quota/rules.h"

namespace keelson::quota {

class TokenBucket {
 public:
  explicit TokenBucket(const Rate& rate) : rate_(rate) {}

  const Rate& rate() const { return rate_; }
  // Negative while there is a debt; infinite without a limit. Only this caps the tokens at the
  // burst, so that a member that applies minutes of writes at once, after a restart or a pause, has
  // the tokens of those minutes.
  double spendable(base::MonotonicTime now) {
    if (!rate_.per_second) return kUnlimited;
    refill(now);
    return tokens_ = std::min(tokens_, rate_.burst);
  }
  bool full(base::MonotonicTime now) {
    refill(now);
    return tokens_ >= rate_.burst;
  }

  void prepay(int64_t amount) {
    prepaid_ += amount;
    tokens_ -= static_cast<double>(amount);
  }
  // What was prepaid beyond that will never be applied.
  void limit_prepaid(int64_t in_flight) { prepaid_ = std::min(prepaid_, in_flight); }
  void apply(int64_t amount, base::MonotonicTime now) {
    // Members may spend the same token at once. The debt is repaid up to a second of the rate, or
    // up to this many writes. More would block this member for long after one without limits took a
    // flood.
    constexpr int64_t kWritesOfDebt = 8;
    const int64_t paid = std::min(prepaid_, amount);
    prepaid_ -= paid;
    if (!rate_.per_second || paid == amount) return;
    refill(now);
    const double debt = std::max(*rate_.per_second, static_cast<double>(kWritesOfDebt * amount));
    tokens_ = std::max(tokens_ - static_cast<double>(amount - paid), std::min(tokens_, -debt));
  }

  // Takes over the tokens if the rate is the same, and returns whether it is.
  bool inherit(const TokenBucket& old) {
    if (rate_ != old.rate_) return false;
    tokens_ = old.tokens_;
    refilled_ = old.refilled_;
    return true;
  }

 private:
  void refill(base::MonotonicTime now) {
    if (now <= refilled_) return;
    tokens_ += rate_.per_second.value_or(0) * base::seconds(now - refilled_);
    refilled_ = now;
  }

  const Rate rate_;
  double tokens_ = kUnlimited;
  base::MonotonicTime refilled_;
  int64_t prepaid_ = 0;  // of writes that are not applied yet
};

}  // namespace keelson::quota
