#include "cli/migrate/live/leases.h"

#include <algorithm>
#include <optional>
#include <vector>

namespace keelson::migrate::live {

namespace {

constexpr base::Duration kBetweenLooks = std::chrono::seconds(2);
// Of a lease that the source has no more, whose keys are still to be replayed.
constexpr int64_t kShortLivedTtl = 60;

}  // namespace

absl::Status Leases::begin() {
  std::vector<LeaseId> all, gone;
  Revision at = 0;
  absl::Status status = to_.leases(all, at);
  if (status.ok()) status = to_.renew(all, gone);
  for (LeaseId id : all) {
    LeaseState state;
    if (status.ok()) status = to_.lease(id, false, state);
    if (status.ok() && state.there) keeper_.keep(id, state.granted_ttl);
  }
  return status;
}

absl::Status Leases::grant(LeaseId id) {
  int64_t ttl = 0;
  absl::Status status = from_.lease_ttl(id, ttl);
  if (!status.ok()) return status;
  if (ttl == 0) ttl = kShortLivedTtl;
  status = to_.grant(id, ttl);
  if (status.ok()) keeper_.keep(id, ttl);
  return status;
}

absl::Status Leases::provide(const Transaction& transaction) {
  for (const Change& change : transaction.changes) {
    if (change.lease == 0 || keeper_.has(change.lease)) continue;
    if (absl::Status status = grant(change.lease); !status.ok()) return status;
  }
  return absl::OkStatus();
}

void Leases::forget(const Transaction& transaction) {
  for (const Change& change : transaction.changes) keeper_.drop(change.lease);
}

absl::Status Leases::work(Revision replayed) {
  return clock_.now() >= next_look_ ? look(replayed) : absl::OkStatus();
}

absl::Status Leases::look(Revision replayed) {
  std::optional<std::vector<LeaseId>> there;
  absl::Status status = from_.leases(there, source_revision_);
  next_look_ = clock_.now() + (status.ok() ? kBetweenLooks : base::Duration(0));
  if (!status.ok() || !there) return status;
  std::sort(there->begin(), there->end());
  for (LeaseId id : *there) {
    if (keeper_.has(id)) continue;
    if (status = grant(id); !status.ok()) return status;
  }
  // Before that revision is replayed the keys may still come.
  if (replayed < source_revision_) return status;
  for (LeaseId id : keeper_.all()) {
    if (std::binary_search(there->begin(), there->end(), id)) continue;
    if (status = revoke_if_empty(id); !status.ok()) return status;
  }
  return status;
}

absl::Status Leases::revoke_if_empty(LeaseId id) {
  LeaseState state;
  absl::Status status = to_.lease(id, true, state);
  if (status.ok() && state.has_keys) return status;
  if (status.ok()) status = to_.revoke(id);
  if (status.ok()) keeper_.drop(id);
  return status;
}

}  // namespace keelson::migrate::live
