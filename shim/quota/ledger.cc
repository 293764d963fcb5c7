#include "shim/quota/ledger.h"

#include <algorithm>
#include <tuple>
#include <vector>

#include "api/base/largest.h"
#include "api/kubernetes/system_keys.h"
#include "backends/contract/key_scan.h"

namespace keelson::quota {
namespace {

constexpr size_t kMaxUnusedAccounts = 1000;

struct ByUrgency {
  bool operator()(const model::QuotaUsage& a, const model::QuotaUsage& b) const {
    const auto rank = [](const model::QuotaUsage& usage) {
      return std::tuple(!usage.rejecting, -usage.fullness(), std::string_view(usage.prefix));
    };
    return rank(a) < rank(b);
  }
};

// Keeps the usage with its own limit, since alerts divide the two.
void keep_fuller(int64_t& used, std::optional<int64_t>& limit, int64_t other_used,
                 std::optional<int64_t> other_limit) {
  const auto rank = [](int64_t amount, std::optional<int64_t> of) {
    return std::pair(of ? static_cast<double>(amount) / static_cast<double>(*of) : -1, amount);
  };
  if (rank(other_used, other_limit) <= rank(used, limit)) return;
  used = other_used;
  limit = other_limit;
}

}  // namespace

// An account with a pending put is not idle, so the entries stay valid.
class Ledger::Charges final : public model::PrefixQuotas::Reservation {
 public:
  using List = absl::InlinedVector<std::pair<Entry*, Charge>, 2>;

  Charges(std::shared_ptr<Ledger> ledger, List list)
      : ledger_(std::move(ledger)), list_(std::move(list)) {}
  ~Charges() override {
    const base::Lock lock(ledger_->mutex_);
    for (const auto& [entry, charge] : list_) {
      if (charge.puts > 0) entry->second.release(charge);
    }
  }

 private:
  const std::shared_ptr<Ledger> ledger_;
  const List list_;
};

Ledger::Entry& Ledger::entry_of(std::string_view prefix) {
  const auto at = accounts_.lower_bound(prefix);
  if (at != accounts_.end() && at->first == prefix) return *at;
  return *accounts_.try_emplace(at, std::string(prefix), rules_.limits_of(prefix),
                                totals_[rules_.rules_of(prefix).at(0)]);
}

void Ledger::count(std::string_view key, int64_t bytes) {
  for (const std::string_view prefix : rules_.prefixes_of(key)) {
    const base::Lock lock(mutex_);
    entry_of(prefix).second.count(key, bytes);
  }
}

void Ledger::apply(std::span<const model::RevisionEvents> batch, base::MonotonicTime now) {
  const base::Lock lock(mutex_);
  for (const model::RevisionEvents& revision : batch) {
    for (const model::Event& event : revision.events) {
      const std::string_view key = event.record->key();
      const auto [old_bytes, bytes] = backends::size_change(event);
      RateCost cost{1, bytes};
      for (const std::string_view prefix : rules_.prefixes_of(key)) {
        Account& account = entry_of(prefix).second;
        account.apply(key, old_bytes, bytes, cost, now);
        cost = account.pass_on(cost);
      }
    }
  }
}

bool Ledger::try_admit(std::string_view key, int64_t bytes, base::MonotonicTime now) {
  if (kubernetes::is_api_server_key(key)) return false;
  absl::InlinedVector<std::pair<Account*, RateCost>, 4> accounts;
  RateCost cost{1, bytes};
  const base::Lock lock(mutex_);
  for (const std::string_view prefix : rules_.prefixes_of(key)) {
    const auto at = accounts_.find(prefix);
    if (at == accounts_.end() || !at->second.has_ample_room(bytes, cost, now)) return false;
    accounts.emplace_back(&at->second, cost);
    cost = at->second.pass_on(cost);
  }
  for (const auto& [account, its_cost] : accounts) account->admit_unreserved(bytes, its_cost);
  return true;
}

Ledger::Admission Ledger::admit(std::span<const model::PlannedPut> puts, base::MonotonicTime now) {
  Charges::List charges;
  base::Lock lock(mutex_);
  for (const model::PlannedPut& put : puts) {
    RateCost cost{1, put.bytes};
    for (const std::string_view prefix : rules_.prefixes_of(put.key)) {
      Entry& entry = entry_of(prefix);
      auto* charge = std::ranges::find(charges, &entry, &Charges::List::value_type::first);
      if (charge == charges.end()) charge = &charges.emplace_back(&entry, Charge());
      entry.second.add(put, cost, charge->second);
      cost = entry.second.pass_on(cost);
    }
  }
  if (charges.empty()) return nullptr;
  for (const auto& [entry, charge] : charges) {
    absl::Status status = entry->second.check(entry->first, charge, now);
    if (status.ok()) continue;
    // Rejected requests with ever new prefixes must not fill the memory.
    for (const auto& each : charges) {
      if (accounts_.size() > kMaxUnusedAccounts && each.first->second.unused())
        accounts_.erase(accounts_.find(each.first->first));
    }
    return status;
  }
  for (const auto& [entry, charge] : charges) entry->second.reserve(charge);
  lock.unlock();
  return std::make_unique<Charges>(shared_from_this(), std::move(charges));
}

void Ledger::filter(absl::FunctionRef<bool(const std::string&, Account&)> keep) {
  constexpr size_t kAccountsPerLock = 256;
  for (std::string next;;) {
    const base::Lock lock(mutex_);
    auto at = accounts_.lower_bound(next);
    for (size_t i = 0; i < kAccountsPerLock && at != accounts_.end(); ++i)
      at = keep(at->first, at->second) ? std::next(at) : accounts_.erase(at);
    if (at == accounts_.end()) return;
    next = at->first;
  }
}

void Ledger::inherit(Ledger& old) {
  old.filter([this](const std::string& prefix, Account& account) {
    const base::Lock lock(mutex_);
    if (!rules_.rules_of(prefix).empty()) entry_of(prefix).second.inherit(account);
    return true;
  });
}

void Ledger::remove_idle_accounts(base::MonotonicTime now) {
  filter([now](const std::string&, Account& account) { return !account.idle(now); });
}

model::QuotaStatus Ledger::status(size_t max_prefixes, base::MonotonicTime now) {
  model::QuotaStatus out;
  base::Largest<model::QuotaUsage, ByUrgency> listed(max_prefixes);
  std::vector<bool> used(rules_.all().size());
  filter([&](const std::string& prefix, const Account& account) {
    model::QuotaUsage usage = account.usage(now);
    usage.prefix = prefix;
    listed.add(std::move(usage));
    for (const size_t rule : rules_.rules_of(prefix)) used[rule] = true;
    ++out.prefixes;
    return true;
  });
  out.usage = listed.take();
  for (model::QuotaUsage& usage : out.usage) usage.prefix = display_name(usage.prefix);
  for (size_t rule = 0; rule < used.size(); ++rule) {
    if (!used[rule]) out.unused_rules.push_back(display_name(rules_.all()[rule].pattern));
  }
  return out;
}

std::vector<model::QuotaUsage> Ledger::usage_of(std::string_view key, base::MonotonicTime now) {
  std::vector<model::QuotaUsage> out;
  const base::Lock lock(mutex_);
  for (const std::string_view prefix : rules_.prefixes_of(key)) {
    const Limits limits = rules_.limits_of(prefix);
    const auto at = accounts_.find(prefix);
    out.push_back(at != accounts_.end()
                      ? at->second.usage(now)
                      : model::QuotaUsage{.prefix = {}, .limits = {limits.bytes, limits.keys, {}}});
    out.back().prefix = prefix;
  }
  return out;
}

std::vector<model::QuotaUsage> Ledger::usage_by_rule(base::MonotonicTime now) {
  std::vector<model::QuotaUsage> out(rules_.all().size());
  const auto lower = [](auto& limit, const auto& other) {
    if (other && (!limit || *other < *limit)) limit = other;
  };
  filter([&](const std::string& prefix, const Account& account) {
    const model::QuotaUsage usage = account.usage(now);
    model::QuotaUsage& rule = out[rules_.rules_of(prefix).at(0)];
    keep_fuller(rule.bytes, rule.limits.bytes, usage.bytes, usage.limits.bytes);
    keep_fuller(rule.keys, rule.limits.keys, usage.keys, usage.limits.keys);
    lower(rule.limits.writes_per_second, usage.limits.writes_per_second);
    lower(rule.limits.bytes_per_second, usage.limits.bytes_per_second);
    return true;
  });
  for (size_t i = 0; i < out.size(); ++i) {
    out[i].prefix = display_name(rules_.all()[i].pattern);
    const base::Lock lock(mutex_);
    totals_[i].report(out[i]);
  }
  return out;
}

}  // namespace keelson::quota
