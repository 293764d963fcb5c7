#include "api/base/wake_batch.h"

#include <algorithm>
#include <vector>

namespace keelson::base {
namespace {

struct DeferredWakes {
  int depth = 0;
  std::vector<std::shared_ptr<Wakeable>> targets;
};
thread_local DeferredWakes deferred_wakes;

}  // namespace

void Wakeable::wake_after_batch() {
  if (deferred_wakes.depth == 0) return wake();
  const auto is_this = [this](const auto& target) { return target.get() == this; };
  if (std::ranges::none_of(deferred_wakes.targets, is_this))
    deferred_wakes.targets.push_back(shared_from_this());
}

WakeBatch::WakeBatch() {
  ++deferred_wakes.depth;
}

WakeBatch::~WakeBatch() {
  if (--deferred_wakes.depth > 0) return;
  for (const std::shared_ptr<Wakeable>& target : deferred_wakes.targets) target->wake();
  deferred_wakes.targets.clear();
}

}  // namespace keelson::base
