#include "backends/state/store/lease/lease_checkpoints.h"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace keelson::store {
namespace {

constexpr size_t kMaxLeasesPerEntry = 1000;  // as in etcd
constexpr size_t kBytesPerLease = 32;        // an upper bound on its encoding
constexpr int kMaxEntriesPerTick = 4;

}  // namespace

void LeaseCheckpoints::restart(base::MonotonicTime now) {
  due_ = now + env_.options.members.lease_checkpoint_interval;
  cursor_.reset();
}

void LeaseCheckpoints::tick(base::MonotonicTime now, Term term) {
  const base::Duration interval = env_.options.members.lease_checkpoint_interval;
  if (interval == base::Duration(0)) return;
  const size_t batch = std::clamp<size_t>(env_.options.limits.max_request_bytes / kBytesPerLease, 1,
                                          kMaxLeasesPerEntry);
  for (int i = 0; i < kMaxEntriesPerTick && now >= due_; ++i) {
    proposing_ = true;
    model::LeaseCheckpointRequest request =
        deps_.slot.writer().begin_lease_checkpoint(now, interval, batch, cursor_);
    if (!request.checkpoints.empty()) {
      deps_.proposer.propose(
          make_command(std::move(request), deps_.authorizer.server_caller()),
          [](const model::Reply&) {}, term);
    }
    proposing_ = false;
    if (!cursor_) restart(now);
  }
}

}  // namespace keelson::store
