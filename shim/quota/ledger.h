// The accounts of all prefixes under one set of rules.
//
// Thread-safe. Every write takes its mutex, so the methods that visit all accounts release it
// often.
#pragma once

#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "api/base/mutex.h"
#include "api/model/event.h"
#include "shim/quota/account.h"

namespace keelson::quota {

// REQUIRES: owned by a shared_ptr, which reservations share.
class Ledger : public std::enable_shared_from_this<Ledger> {
 public:
  using Admission = absl::StatusOr<std::unique_ptr<model::PrefixQuotas::Reservation>>;

  explicit Ledger(Rules rules) : rules_(std::move(rules)), totals_(rules_.all().size()) {}
  const Rules& rules() const { return rules_; }

  // A key that existed before the first batch. The two may be called in any order.
  void count(std::string_view key, int64_t bytes);
  void apply(std::span<const model::RevisionEvents> batch, base::MonotonicTime now);
  // Takes over the rates, headroom and counters of the ledger that this one replaces.
  void inherit(Ledger& old);

  // These REQUIRE that all keys are counted. The first four are as in model::PrefixQuotas.
  bool try_admit(std::string_view key, int64_t bytes, base::MonotonicTime now);
  Admission admit(std::span<const model::PlannedPut> puts, base::MonotonicTime now);
  model::QuotaStatus status(size_t max_prefixes, base::MonotonicTime now);
  std::vector<model::QuotaUsage> usage_of(std::string_view key, base::MonotonicTime now);
  // One entry for each rule, named by its pattern. Of the prefixes whose most specific rule that
  // is, it has the usage and limits of the fullest, and the sum of the counters since the last
  // load.
  std::vector<model::QuotaUsage> usage_by_rule(base::MonotonicTime now);
  void remove_idle_accounts(base::MonotonicTime now);

 private:
  using Accounts = std::map<std::string, Account, std::less<>>;
  using Entry = Accounts::value_type;
  class Charges;

  Entry& entry_of(std::string_view prefix) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Calls `keep` for each account under the mutex, and removes those for which it is false.
  void filter(absl::FunctionRef<bool(const std::string& prefix, Account&)> keep);

  const Rules rules_;
  alignas(64) base::Mutex mutex_;  // apart from the rules, which every core reads
  std::vector<Counters> totals_ ABSL_GUARDED_BY(mutex_);  // by rule
  Accounts accounts_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::quota
