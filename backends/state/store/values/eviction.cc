#include "backends/state/store/values/eviction.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace keelson::store {

ValueWatch::ValueWatch(Common& common, Propose propose)
    : common_(common), propose_(std::move(propose)) {}

bool ValueWatch::slice() {
  raise_alarm();
  evicting_ = common_.slot.writer().cache_slice();
  return evicting_;
}

bool ValueWatch::holds_entries() {
  const int64_t limit = common_.options.memory_limit_bytes;
  const engine::Engine& engine = common_.slot.writer();
  if (limit == 0 || engine.resident_bytes() <= limit) [[likely]]
    return false;
  // No checkpoint is saved while a snapshot waits behind these entries.
  if (common_.stopped || common_.options.stepped || common_.log_state.installs().pending()) {
    return false;
  }
  const backends::ValueStore* values = engine.values();
  if (values == nullptr || values->failing() || engine.cached_bytes() <= limit / 16) return false;
  return evicting_ || values->stored_through() < engine.revision();
}

void ValueWatch::raise_alarm() {
  constexpr base::Duration kRetryDelay = std::chrono::seconds(1);
  if (!common_.unreadable.take()) [[likely]]
    return;
  const model::AlarmMember own{common_.self(), model::AlarmType::kCorrupt};
  const std::vector<model::AlarmMember> alarms = common_.slot.writer().alarms();
  if (std::ranges::find(alarms, own) != alarms.end()) return;
  const base::MonotonicTime now = common_.parts.clock.now();
  if (now < next_alarm_) return common_.unreadable.put_back();
  next_alarm_ = now + kRetryDelay;
  model::Command command;
  command.body = model::AlarmRequest{
      .action = model::AlarmAction::kActivate, .member = own.member, .alarm = own.type};
  propose_(std::move(command), [this](const model::Reply& reply) {
    if (reply.error != model::Error::kNone) common_.unreadable.put_back();
  });
}

}  // namespace keelson::store
