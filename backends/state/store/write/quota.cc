#include "backends/state/store/write/quota.h"

#include <algorithm>
#include <limits>
#include <numeric>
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

// The usage at which the store counts as nearly full.
int64_t nearly(int64_t bound) {
  return bound - bound / 10;
}

}  // namespace

int64_t space_cost(const model::Command& command) {
  if (const auto* put = std::get_if<model::PutRequest>(&command.body)) return cost_of(*put);
  if (const auto* txn = std::get_if<model::TxnRequest>(&command.body)) return cost_of(*txn);
  return std::holds_alternative<model::LeaseGrantRequest>(command.body) ? kLeaseCost : 0;
}

bool alarm_may_end(const AlarmEvidence& evidence) {
  switch (evidence.origin) {
    case model::AlarmOrigin::kMember:
      return evidence.space_was_freed || evidence.raiser_is_gone;
    case model::AlarmOrigin::kUnknown:
      return evidence.space_was_freed;
    case model::AlarmOrigin::kClient:
      break;
  }
  return false;
}

Quota::Quota(const Environment& env, const Dependencies& deps)
    : env_(env),
      deps_(deps),
      quota_(env.options.quota_bytes),
      memory_(env.options.memory_limit_bytes) {}

Quota::Usage Quota::usage() const {
  EngineSlot::Reading engine = deps_.slot.read();
  return {engine->live_row_bytes(), engine->required_bytes(), deps_.log.storage().disk_space()};
}

void Quota::log_disk_exhausted() const {
  KEELSON_LOG(env_.logger, kWarn,
              "the disk is almost full, raising the NOSPACE alarm; delete and compact, or grow it");
}

bool Quota::own_alarm_raised() const {
  return deps_.slot.read()->space_alarms().contains(deps_.member.id());
}

bool Quota::own_alarm_is_a_clients() const {
  const model::SpaceAlarms alarms = deps_.slot.read()->space_alarms();
  const auto own = alarms.find(deps_.member.id());
  return own != alarms.end() && own->second == model::AlarmOrigin::kClient;
}

bool Quota::may_clear(MemberId member) const {
  if (member == deps_.member.id()) return true;
  if (!deps_.member.leaderless()) return absent_.contains(env_.clock.now(), member);
  return std::ranges::count(deps_.member.members(*deps_.slot.read()), member, &model::Member::id) ==
         0;
}

bool Quota::nearly_full(const Usage& now) const {
  return (quota_ != 0 && now.rows >= nearly(quota_)) ||
         (memory_ != 0 && now.memory >= nearly(memory_)) ||
         now.disk != backends::DiskSpace::kEnough;
}

bool Quota::admits(const model::Command& command) {
  // A client may have raised the alarm again since it was found obsolete.
  if (obsolete_ && space_cost(command) > 0 && !own_alarm_is_a_clients()) [[unlikely]]
    clear(deps_.member.id());
  const Usage now = usage();
  const bool room =
      (memory_ == 0 || now.memory < memory_) && now.disk != backends::DiskSpace::kExhausted;
  if (room && quota_ == 0) [[likely]]
    return true;
  const int64_t cost = space_cost(command);
  if (cost == 0) return true;
  return room && (quota_ == 0 || now.rows + cost < quota_);
}

// Midway between the two limits, so that the member can always restart.
bool Quota::admits_tombstones(int64_t bytes) const {
  const int64_t start_limit = env_.options.memory_refuse_bytes;
  if (memory_ == 0 || start_limit == 0) return true;
  const EngineSlot::Reading engine = deps_.slot.read();
  const int64_t needed = engine->required_bytes() + bytes;
  if (needed <= std::max(memory_, std::midpoint(memory_, start_limit))) return true;
  // A member whose limits were lowered must still find a way down.
  return engine->compact_revision() == engine->revision() && bytes <= memory_ / 16;
}

void Quota::reject(base::Done<model::Reply> done) {
  const auto fail = [](base::Done<model::Reply>& client) {
    std::move(client)(model::Reply::failed(model::Error::kNoSpace));
  };
  if (busy_.exchange(true)) return fail(done);
  const MemberId self = deps_.member.id();
  const Usage now = usage();
  const bool raised = own_alarm_raised();
  const bool by_memory = memory_ != 0 && now.memory >= memory_;
  const bool by_disk = now.disk != backends::DiskSpace::kEnough;
  if (!raised || clear_below_ == 0) {
    clear_below_ = by_memory || by_disk ? kAnyRows : now.rows == 0 ? kNoRows : now.rows;
  }
  if (raised) {
    busy_ = false;
    return fail(done);
  }
  if (by_disk) {
    log_disk_exhausted();
  } else if (by_memory) {
    KEELSON_LOG(env_.logger, kWarn, "data exceeds the memory limit, raising the NOSPACE alarm",
                {"resident-bytes", now.memory}, {"limit-bytes", memory_});
  } else {
    KEELSON_LOG(env_.logger, kWarn, "message exceeded backend quota; raising alarm",
                {"quota-size-bytes", quota_}, {"size-bytes", now.rows});
  }
  propose(self, model::AlarmAction::kActivate,
          [this, fail, done = std::move(done)](model::Reply) mutable {
            busy_ = false;
            fail(done);
          });
}

void Quota::enforce_limits() {
  const engine::Engine& engine = deps_.slot.applied();
  const Usage now{engine.live_row_bytes(), engine.required_bytes()};
  const bool by_disk = deps_.log.storage().disk_space() == backends::DiskSpace::kExhausted;
  if ((quota_ == 0 || now.rows < quota_) && (memory_ == 0 || now.memory < memory_) && !by_disk)
    return;
  // A sole writer sees every command in admits().
  if (deps_.log.sole_writer() || !deps_.log_state.leader().has_leader() || engine.is_placeholder())
    return;
  if (backing_off_ || own_alarm_raised() || busy_.exchange(true)) return;
  clear_below_ = kAnyRows;
  if (by_disk) {
    log_disk_exhausted();
  } else {
    KEELSON_LOG(
        env_.logger, kWarn,
        "replicated data exceeds this member's memory limit or quota; raising the NOSPACE alarm",
        {"resident-bytes", now.memory}, {"limit-bytes", memory_}, {"size-bytes", now.rows},
        {"quota-size-bytes", quota_});
  }
  propose(deps_.member.id(), model::AlarmAction::kActivate, [this](const model::Reply& reply) {
    backing_off_ = reply.error != model::Error::kNone;
    busy_ = false;
  });
}

void Quota::check_alarm() {
  backing_off_ = false;
  if (deps_.slot.applied().is_placeholder()) return;  // its size says nothing about free space
  const std::optional<MemberId> member = obsolete_alarm();
  if (!member || busy_) {
    obsolete_ = false;
    return;
  }
  const bool alone =
      deps_.log.sole_writer() ||
      (deps_.member.leaderless() && deps_.member.members(*deps_.slot.read()).size() == 1);
  if (member == deps_.member.id() && alone) {
    const base::MonotonicTime now = env_.clock.now();
    if (!obsolete_.exchange(true)) keep_until_ = now + kKeepObsoleteAlarm;
    if (now < keep_until_) return;
  }
  clear(*member);
}

std::optional<MemberId> Quota::obsolete_alarm() {
  int64_t clear_below = clear_below_;
  const Usage now = usage();
  model::SpaceAlarms alarms = deps_.slot.read()->space_alarms();
  backends::RaftMembership* raft = deps_.log.raft_membership();
  if (raft != nullptr && !alarms.empty() && !deps_.log.sole_writer())
    raft->view_members([this](const auto& view) { absent_.observe(env_.clock.now(), view); });
  std::erase_if(alarms, [this](const auto& alarm) {
    return alarm.second == model::AlarmOrigin::kClient || !may_clear(alarm.first);
  });
  const auto raised_by_member = [](const auto& alarm) {
    return alarm.second == model::AlarmOrigin::kMember;
  };
  if (std::ranges::none_of(alarms, raised_by_member)) inherited_ = false;
  if (alarms.empty()) {
    if (!busy_) clear_below_.compare_exchange_strong(clear_below, 0);
    return std::nullopt;
  }
  if (nearly_full(now)) {
    // Raised before a restart, or by a process that is gone.
    if (clear_below == 0) clear_below_.compare_exchange_strong(clear_below, kAnyRows);
    return std::nullopt;
  }
  for (const auto& [member, origin] : alarms) {
    const bool of_absent_member = raft != nullptr && member != deps_.member.id();
    const AlarmEvidence evidence{.origin = origin,
                                 .space_was_freed = now.rows < clear_below,
                                 .raiser_is_gone = inherited_ || of_absent_member};
    if (alarm_may_end(evidence)) return member;
  }
  return std::nullopt;
}

void Quota::adopt_alarms() {
  inherited_ = true;
  check_alarm();
}

void Quota::clear(MemberId member) {
  busy_ = true;
  const Usage now = usage();
  KEELSON_LOG(env_.logger, kInfo, "space is available again; clearing the NOSPACE alarm",
              {"size-bytes", now.rows}, {"resident-bytes", now.memory});
  propose(member, model::AlarmAction::kDeactivate, [this](model::Reply) { busy_ = false; });
  // Only now, so that no concurrent write overtakes the proposal. A second one changes nothing.
  obsolete_ = false;
}

void Quota::propose(MemberId member, model::AlarmAction action, base::Done<model::Reply> done) {
  deps_.proposer.propose(
      make_command(model::AlarmRequest{action, member, model::AlarmType::kNoSpace},
                   {.user = model::kAlarmOfMemberUser}),
      std::move(done));
}

}  // namespace keelson::store
