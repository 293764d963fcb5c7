#include "backends/state/store/lease/lease_checkpoints.h"

#include <algorithm>
#include <cstddef>

namespace keelson::store {
namespace {

constexpr size_t kMaxLeasesPerEntry = 1000;  // as in etcd
constexpr size_t kBytesPerLease = 32;        // an upper bound on its encoding
constexpr int kMaxEntriesPerTick = 4;

}  // namespace

void LeaseCheckpoints::restart(base::MonotonicTime now) {
  due_ = now + common_.options.members.lease_checkpoint_interval;
  cursor_.reset();
}

void LeaseCheckpoints::tick(base::MonotonicTime now, Term term) {
  const base::Duration interval = common_.options.members.lease_checkpoint_interval;
  // Without a leader a checkpoint could overwrite another instance's more recent renewal.
  if (interval == base::Duration(0) || common_.leaderless) return;
  const size_t batch = std::clamp<size_t>(common_.options.limits.max_request_bytes / kBytesPerLease,
                                          1, kMaxLeasesPerEntry);
  for (int i = 0; i < kMaxEntriesPerTick && now >= due_; ++i) {
    proposing_ = true;
    model::LeaseCheckpointRequest request =
        common_.slot.writer().begin_lease_checkpoint(now, interval, batch, cursor_);
    if (!request.checkpoints.empty()) {
      model::Command command;
      command.body = std::move(request);
      propose_(std::move(command), term, [](const model::Reply&) {});
    }
    proposing_ = false;
    if (!cursor_) restart(now);
  }
}

}  // namespace keelson::store
