#include "cli/migrate/live/keeper.h"

#include <algorithm>

namespace keelson::migrate::live {

namespace {

constexpr base::Duration kBetweenRounds = std::chrono::milliseconds(100);

}  // namespace

void Keeper::start(base::Threads& threads) {
  worker_.emplace(threads, "follow-leases", [this] {
    round().IgnoreError();  // what failed is due again
    return kBetweenRounds;
  });
  worker_->start();
}

void Keeper::keep(LeaseId id, int64_t ttl) {
  const base::Duration every = std::chrono::milliseconds(std::max<int64_t>(1, ttl) * 1000 / 4);
  std::lock_guard lock(mutex_);
  kept_[id] = {every, clock_.now() + every};
}

void Keeper::drop(LeaseId id) {
  std::lock_guard lock(mutex_);
  kept_.erase(id);
}

bool Keeper::has(LeaseId id) const {
  std::lock_guard lock(mutex_);
  return kept_.contains(id);
}

std::vector<LeaseId> Keeper::all() const {
  std::lock_guard lock(mutex_);
  std::vector<LeaseId> out;
  for (const auto& [id, kept] : kept_) out.push_back(id);
  return out;
}

absl::Status Keeper::round() {
  const base::MonotonicTime now = clock_.now();
  std::vector<LeaseId> due, gone;
  {
    std::lock_guard lock(mutex_);
    for (const auto& [id, kept] : kept_) {
      if (kept.next <= now) due.push_back(id);
    }
  }
  absl::Status status = to_.renew(due, gone);
  if (!status.ok()) return status;
  std::lock_guard lock(mutex_);
  for (LeaseId id : due) {
    auto found = kept_.find(id);
    if (found != kept_.end()) found->second.next = now + found->second.every;
  }
  for (LeaseId id : gone) kept_.erase(id);
  return status;
}

}  // namespace keelson::migrate::live
