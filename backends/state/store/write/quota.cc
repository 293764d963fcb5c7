#include "backends/state/store/write/quota.h"

#include <algorithm>
#include <limits>
#include <utility>
#include <vector>

namespace keelson::store {
namespace {

// etcd's estimates of what its database needs beside key and value, and for a lease.
constexpr int64_t kPutOverhead = 256, kLeaseCost = 64;
constexpr int64_t kAnyRows = std::numeric_limits<int64_t>::max(), kNoRows = -1;
constexpr base::Duration kKeepObsoleteAlarm = std::chrono::seconds(10);

int64_t cost_of(const model::PutRequest& put) {
  return kPutOverhead + static_cast<int64_t>(put.key.size() + put.value.size());
}

int64_t cost_of(const model::TxnRequest& txn);

int64_t cost_of(const std::vector<model::RequestOp>& ops) {
  int64_t sum = 0;
  for (const model::RequestOp& op : ops) {
    if (const auto* put = std::get_if<model::PutRequest>(&op)) sum += cost_of(*put);
    const auto* nested = std::get_if<std::unique_ptr<model::TxnRequest>>(&op);
    if (nested != nullptr) sum += cost_of(**nested);
  }
  return sum;
}

int64_t cost_of(const model::TxnRequest& txn) {
  return std::max(cost_of(txn.success), cost_of(txn.failure));
}

// What must be taken for the store to count as nearly full.
int64_t nearly(int64_t bound) {
  return bound - bound / 10;
}

}  // namespace

int64_t space_cost(const model::Command& command) {
  if (const auto* put = std::get_if<model::PutRequest>(&command.body)) return cost_of(*put);
  if (const auto* txn = std::get_if<model::TxnRequest>(&command.body)) return cost_of(*txn);
  return std::holds_alternative<model::LeaseGrantRequest>(command.body) ? kLeaseCost : 0;
}

SpaceWatch::SpaceWatch(Common& common, Propose propose)
    : common_(common),
      quota_(common.options.quota_bytes),
      memory_(common.options.memory_limit_bytes),
      propose_(std::move(propose)) {}

SpaceWatch::Occupied SpaceWatch::occupied() const {
  EngineSlot::Reading engine = common_.slot.read();
  return {engine->live_row_bytes(), engine->required_bytes()};
}

bool SpaceWatch::own_alarm_raised() const {
  const std::vector<model::AlarmMember> alarms = common_.slot.read()->alarms();
  const model::AlarmMember own{common_.self(), model::AlarmType::kNoSpace};
  return std::find(alarms.begin(), alarms.end(), own) != alarms.end();
}

bool SpaceWatch::answers_for(MemberId member) const {
  if (member == common_.self() || !common_.leaderless) return member == common_.self();
  const std::vector<model::Member> live = common_.database->live_members();
  return std::none_of(live.begin(), live.end(),
                      [&](const model::Member& each) { return each.id == member; });
}

bool SpaceWatch::nearly_full(const Occupied& now) const {
  return (quota_ != 0 && now.rows >= nearly(quota_)) ||
         (memory_ != 0 && now.memory >= nearly(memory_));
}

bool SpaceWatch::admits(const model::Command& command) {
  if (quota_ == 0 && memory_ == 0) return true;
  if (obsolete_ && space_cost(command) > 0) [[unlikely]]
    clear(common_.self());
  const Occupied now = occupied();
  const bool memory = memory_ == 0 || now.memory < memory_;
  if (memory && quota_ == 0) [[likely]]
    return true;
  const int64_t cost = space_cost(command);
  if (cost == 0) return true;
  return memory && (quota_ == 0 || now.rows + cost < quota_);
}

void SpaceWatch::refuse(base::Done<model::Reply> done) {
  const auto answer = [](base::Done<model::Reply>& asker) {
    std::move(asker)(model::Reply::failed(model::Error::kNoSpace));
  };
  if (busy_.exchange(true)) return answer(done);
  const MemberId self = common_.self();
  const Occupied now = occupied();
  const bool raised = own_alarm_raised();
  const bool by_memory = memory_ != 0 && now.memory >= memory_;
  if (!raised || room_below_ == 0) {
    room_below_ = by_memory ? kAnyRows : now.rows == 0 ? kNoRows : now.rows;
  }
  if (raised) {
    busy_ = false;
    return answer(done);
  }
  if (by_memory) {
    KEELSON_LOG(common_.parts.logger, kWarn,
                "data exceeds the memory limit, raising the NOSPACE alarm",
                {"resident-bytes", now.memory}, {"limit-bytes", memory_});
  } else {
    KEELSON_LOG(common_.parts.logger, kWarn, "message exceeded backend quota; raising alarm",
                {"quota-size-bytes", quota_}, {"size-bytes", now.rows});
  }
  propose(self, model::AlarmAction::kActivate,
          [this, answer, done = std::move(done)](model::Reply) mutable {
            busy_ = false;
            answer(done);
          });
}

void SpaceWatch::enforce_limits() {
  const engine::Engine& engine = common_.slot.writer();
  const Occupied now{engine.live_row_bytes(), engine.required_bytes()};
  if ((quota_ == 0 || now.rows < quota_) && (memory_ == 0 || now.memory < memory_)) return;
  // A sole writer sees every command in admits().
  if (common_.parts.log.sole_writer() || !common_.log_state.leader().has_leader() ||
      engine.is_placeholder())
    return;
  if (backing_off_ || own_alarm_raised() || busy_.exchange(true)) return;
  room_below_ = kAnyRows;
  KEELSON_LOG(
      common_.parts.logger, kWarn,
      "replicated data exceeds this member's memory limit or quota; raising the NOSPACE alarm",
      {"resident-bytes", now.memory}, {"limit-bytes", memory_}, {"size-bytes", now.rows},
      {"quota-size-bytes", quota_});
  propose(common_.self(), model::AlarmAction::kActivate, [this](const model::Reply& reply) {
    backing_off_ = reply.error != model::Error::kNone;
    busy_ = false;
  });
}

void SpaceWatch::look() {
  backing_off_ = false;
  if (common_.slot.writer().is_placeholder()) return;  // its size says nothing about free space
  const std::optional<MemberId> member = obsolete_alarm();
  if (!member || busy_) {
    obsolete_ = false;
    return;
  }
  backends::Log& log = common_.parts.log;
  const bool alone =
      log.sole_writer() || (common_.leaderless && common_.database->live_members().size() == 1);
  if (member == common_.self() && alone) {
    const base::MonotonicTime now = common_.parts.clock.now();
    if (!obsolete_.exchange(true)) keep_until_ = now + kKeepObsoleteAlarm;
    if (now < keep_until_) return;
  }
  clear(*member);
}

std::optional<MemberId> SpaceWatch::obsolete_alarm() {
  int64_t room_below = room_below_;
  const Occupied now = occupied();
  const std::vector<model::AlarmMember> alarms = common_.slot.read()->alarms();
  const auto raised =
      std::find_if(alarms.begin(), alarms.end(), [&](const model::AlarmMember& alarm) {
        return alarm.type == model::AlarmType::kNoSpace && answers_for(alarm.member);
      });
  if (raised == alarms.end()) {
    if (!busy_) room_below_.compare_exchange_strong(room_below, 0);
    return std::nullopt;
  }
  if (nearly_full(now)) {
    // Raised before a restart, or by a process that is gone.
    if (room_below == 0) room_below_.compare_exchange_strong(room_below, kAnyRows);
    return std::nullopt;
  }
  if (now.rows >= room_below) return std::nullopt;
  return raised->member;
}

void SpaceWatch::clear(MemberId member) {
  busy_ = true;
  const Occupied now = occupied();
  KEELSON_LOG(common_.parts.logger, kInfo, "space is available again; clearing the NOSPACE alarm",
              {"size-bytes", now.rows}, {"resident-bytes", now.memory});
  propose(member, model::AlarmAction::kDeactivate, [this](model::Reply) { busy_ = false; });
  // Only now, so that no concurrent write overtakes the proposal. A second one changes nothing.
  obsolete_ = false;
}

void SpaceWatch::propose(MemberId member, model::AlarmAction action,
                         base::Done<model::Reply> done) {
  model::Command command;
  command.body =
      model::AlarmRequest{.action = action, .member = member, .alarm = model::AlarmType::kNoSpace};
  propose_(std::move(command), std::move(done));
}

}  // namespace keelson::store
