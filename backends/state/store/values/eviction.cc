#include "backends/state/store/values/eviction.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "api/base/injected_bug.h"

namespace keelson::store {

bool Eviction::run_slice() {
  raise_alarm();
  engine::Engine& engine = deps_.slot.writer();
  evicting_ = engine.cache_slice();
  if (env_.options.memory_budget != nullptr) {
    const int64_t all = engine.resident_bytes() + engine.retired_bytes();
    const int64_t cache = engine.values() == nullptr ? 0 : env_.options.min_cache_bytes();
    env_.options.memory_budget->set_state_bytes(all, engine.required_bytes() + cache);
  }
  return evicting_;
}

// Unsaved and retired values have grown into memory that responses had reserved before.
bool Eviction::crowds_responses(int64_t state_bytes) const {
  const base::MemoryBudget* budget = env_.options.memory_budget.get();
  return budget != nullptr && state_bytes > budget->max_state_bytes() && budget->overdrawn();
}

bool Eviction::must_wait() {
  if (KEELSON_INJECTED(env_.options.injected_deadlock == InjectedDeadlock::kEntriesWaitForMemory)) {
    if (waiting_since_ && !deps_.member.stopped()) return true;
  }
  if (!cache_is_full() && !waits_for_reader()) [[likely]] {
    waiting_since_.reset();
    return false;
  }
  const Revision stored = deps_.slot.writer().values()->stored_through();
  if (std::exchange(stored_, stored) != stored || !waiting_since_)
    waiting_since_ = env_.clock.now();
  return true;
}

bool Eviction::starved() const {
  constexpr base::Duration kLongestCheckpoint = std::chrono::seconds(15);
  return waiting_since_ && env_.clock.now() - *waiting_since_ > kLongestCheckpoint;
}

// Nothing is freed while a reader waits for the disk, so further writes would add up.
bool Eviction::waits_for_reader() {
  const int64_t limit = env_.options.memory_limit_bytes;
  const engine::Engine& engine = deps_.slot.writer();
  const int64_t retired = engine.retired_bytes();
  const int64_t state = engine.resident_bytes() + retired;
  return limit != 0 && retired > limit / 32 && (state > limit || crowds_responses(state)) &&
         engine.values() != nullptr && !deps_.member.stopped();
}

bool Eviction::cache_is_full() {
  const int64_t limit = env_.options.memory_limit_bytes, cache = env_.options.value_cache_bytes;
  const engine::Engine& engine = deps_.slot.writer();
  const int64_t cached = engine.cached_bytes();
  const int64_t state = engine.resident_bytes();
  const bool over_limit =
      limit != 0 && cached > limit / 32 && (state > limit || crowds_responses(state));
  const bool over_cache =
      cache != 0 && cached > cache + std::max(cache / 2, env_.options.min_unsaved_bytes);
  if (!over_limit && !over_cache) [[likely]]
    return false;
  // No checkpoint is saved while a snapshot waits after these entries.
  if (deps_.member.stopped() || deps_.log_state.installs().pending()) return false;
  const backends::ValueStore* values = engine.values();
  if (values == nullptr || values->failing()) return false;
  return evicting_ || values->stored_through() < engine.revision();
}

void Eviction::raise_alarm() {
  constexpr base::Duration kRetryDelay = std::chrono::seconds(1);
  if (!deps_.unreadable.take()) [[likely]]
    return;
  const model::AlarmMember own{deps_.member.id(), model::AlarmType::kCorrupt};
  const std::vector<model::AlarmMember> alarms = deps_.slot.writer().alarms();
  if (std::ranges::find(alarms, own) != alarms.end()) return;
  const base::MonotonicTime now = env_.clock.now();
  if (now < next_alarm_) return deps_.unreadable.put_back();
  next_alarm_ = now + kRetryDelay;
  const model::AlarmRequest raise{model::AlarmAction::kActivate, own.member, own.type};
  deps_.proposer.propose(make_command(raise), [this](const model::Reply& reply) {
    if (reply.error != model::Error::kNone) deps_.unreadable.put_back();
  });
}

}  // namespace keelson::store
