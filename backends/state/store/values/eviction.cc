#include "backends/state/store/values/eviction.h"

#include <algorithm>
#include <chrono>

namespace keelson::store {

bool Eviction::run_slice() {
  raise_alarm();
  evicting_ = deps_.slot.writer().cache_slice();
  return evicting_;
}

bool Eviction::must_wait() {
  const int64_t limit = env_.options.memory_limit_bytes;
  const engine::Engine& engine = deps_.slot.writer();
  if (limit == 0 || engine.resident_bytes() <= limit) [[likely]]
    return false;
  // No checkpoint is saved while a snapshot waits after these entries.
  if (deps_.member.stopped() || env_.options.stepped || deps_.log_state.installs().pending()) {
    return false;
  }
  const backends::ValueStore* values = engine.values();
  if (values == nullptr || values->failing() || engine.cached_bytes() <= limit / 16) return false;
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
