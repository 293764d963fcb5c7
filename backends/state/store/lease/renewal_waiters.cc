#include "backends/state/store/lease/renewal_waiters.h"

#include <algorithm>
#include <utility>

namespace keelson::store {

void RenewalWaiters::add(LeaseCall call) {
  base::Lock lock(mutex_);
  waiting_.push_back(std::move(call));
  any_ = true;
}

std::vector<LeaseCall> RenewalWaiters::take(LeaseId id) {
  base::Lock lock(mutex_);
  auto others = std::partition(waiting_.begin(), waiting_.end(),
                               [&](const LeaseCall& call) { return call.request.id != id; });
  std::vector<LeaseCall> out(std::make_move_iterator(others),
                             std::make_move_iterator(waiting_.end()));
  waiting_.erase(others, waiting_.end());
  any_ = !waiting_.empty();
  return out;
}

std::vector<LeaseCall> RenewalWaiters::take_all() {
  if (!any_) return {};
  base::Lock lock(mutex_);
  any_ = false;
  return std::exchange(waiting_, {});
}

}  // namespace keelson::store
