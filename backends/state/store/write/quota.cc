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
constexpr int64_t kNoLimit = std::numeric_limits<int64_t>::max();
constexpr base::Duration kLingerFor = std::chrono::seconds(10);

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

int64_t limit_of(int64_t option) {
  return option == 0 ? kNoLimit : option;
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

Quota::Quota(const Environment& env, const Dependencies& deps)
    : env_(env),
      deps_(deps),
      quota_(limit_of(env.options.quota_bytes)),
      memory_(limit_of(env.options.memory_limit_bytes)) {}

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

bool Quota::is_absent(MemberId member) const {
  if (!deps_.member.leaderless()) return absent_.contains(env_.clock.now(), member);
  const std::vector<model::Member> live = deps_.member.members(*deps_.slot.read());
  return std::ranges::count(live, member, &model::Member::id) == 0;
}

bool Quota::is_sole_writer() const {
  if (deps_.log.sole_writer()) return true;
  return deps_.member.leaderless() && deps_.member.members(*deps_.slot.read()).size() == 1;
}

bool Quota::is_exhausted(const Usage& now) const {
  return now.memory >= memory_ || now.disk == backends::DiskSpace::kExhausted;
}

bool Quota::is_nearly_full(const Usage& now) const {
  if (now.disk != backends::DiskSpace::kEnough) return true;
  return now.rows >= nearly(quota_) || now.memory >= nearly(memory_);
}

bool Quota::admits(const model::Command& command) {
  if (lingers_) [[unlikely]] {
    // A client may have raised the alarm again since it was found obsolete.
    if (space_cost(command) > 0 && !own_alarm_is_a_clients()) clear(deps_.member.id());
  }
  const Usage now = usage();
  if (is_exhausted(now)) return space_cost(command) == 0;
  if (quota_ == kNoLimit) [[likely]]
    return true;
  const int64_t cost = space_cost(command);
  return cost == 0 || now.rows + cost < quota_;
}

// Midway between the two limits, so that the member can always restart.
bool Quota::admits_tombstones(int64_t bytes) const {
  const int64_t start_limit = env_.options.memory_refuse_bytes;
  if (memory_ == kNoLimit || start_limit == 0) return true;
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
  if (!begin_proposal()) return fail(done);
  const Usage now = usage();
  const bool raised = own_alarm_raised();
  const bool by_memory = now.memory >= memory_;
  const bool by_disk = now.disk != backends::DiskSpace::kEnough;
  if (!raised || clear_below_ == 0) {
    const int64_t rows_when_full = now.rows == 0 ? kNoRows : now.rows;
    clear_below_ = by_memory || by_disk ? kAnyRows : rows_when_full;
  }
  if (raised) {
    proposal_ = Proposal::kNone;
    return fail(done);
  }
  if (by_disk) {
    log_disk_exhausted();
  } else if (by_memory) {
    KEELSON_LOG(env_.logger, kWarn, "data exceeds the memory limit, raising the NOSPACE alarm",
                {"resident-bytes", now.memory}, {"limit-bytes", env_.options.memory_limit_bytes});
  } else {
    KEELSON_LOG(env_.logger, kWarn, "message exceeded backend quota; raising alarm",
                {"quota-size-bytes", env_.options.quota_bytes}, {"size-bytes", now.rows});
  }
  propose(deps_.member.id(), model::AlarmAction::kActivate,
          [this, fail, done = std::move(done)](model::Reply) mutable {
            proposal_ = Proposal::kNone;
            fail(done);
          });
}

void Quota::enforce_limits() {
  const engine::Engine& engine = deps_.slot.applied();
  const Usage now{engine.live_row_bytes(), engine.required_bytes(),
                  deps_.log.storage().disk_space()};
  if (now.rows < quota_ && !is_exhausted(now)) return;
  if (deps_.log.sole_writer()) return;  // it sees every command in admits()
  if (!deps_.log_state.leader().has_leader() || engine.is_placeholder()) return;
  if (proposal_ == Proposal::kFailed || own_alarm_raised()) return;
  if (!begin_proposal()) return;
  clear_below_ = kAnyRows;
  if (now.disk == backends::DiskSpace::kExhausted) {
    log_disk_exhausted();
  } else {
    KEELSON_LOG(
        env_.logger, kWarn,
        "replicated data exceeds this member's memory limit or quota; raising the NOSPACE alarm",
        {"resident-bytes", now.memory}, {"limit-bytes", env_.options.memory_limit_bytes},
        {"size-bytes", now.rows}, {"quota-size-bytes", env_.options.quota_bytes});
  }
  propose(deps_.member.id(), model::AlarmAction::kActivate, [this](const model::Reply& reply) {
    proposal_ = reply.error == model::Error::kNone ? Proposal::kNone : Proposal::kFailed;
  });
}

void Quota::check_alarm() {
  Proposal failed = Proposal::kFailed;
  proposal_.compare_exchange_strong(failed, Proposal::kNone);
  if (deps_.slot.applied().is_placeholder()) return;  // its size says nothing about free space
  // Read first, and replaced only if it is still that: reject() may raise an alarm meanwhile.
  int64_t clear_below = clear_below_;
  const Usage now = usage();
  const Review review = review_alarms(now, clear_below);
  const bool is_pending = proposal_ == Proposal::kPending;
  if (is_pending || review.step != AlarmStep::kClearAtNextWrite) lingers_ = false;
  switch (review.step) {
    case AlarmStep::kLeave:
      if (!is_pending) clear_below_.compare_exchange_strong(clear_below, 0);
      return;
    case AlarmStep::kHold:
      // Raised before a restart, or by a process that is gone.
      if (clear_below == 0 && is_nearly_full(now))
        clear_below_.compare_exchange_strong(clear_below, kAnyRows);
      return;
    case AlarmStep::kClearAtNextWrite:
      if (!is_pending && has_lingered()) clear(review.member);
      return;
    case AlarmStep::kClear:
      if (!is_pending) clear(review.member);
      return;
  }
}

bool Quota::has_lingered() {
  const base::MonotonicTime now = env_.clock.now();
  if (!lingers_.exchange(true)) lingers_until_ = now + kLingerFor;
  return now >= lingers_until_;
}

Quota::Review Quota::review_alarms(const Usage& now, int64_t clear_below) {
  const model::SpaceAlarms alarms = deps_.slot.read()->space_alarms();
  backends::RaftMembership* raft = deps_.log.raft_membership();
  const bool has_peers = raft != nullptr && !deps_.log.sole_writer();
  if (has_peers && !alarms.empty())
    raft->view_members([this](const auto& view) { absent_.observe(env_.clock.now(), view); });
  Review out;
  bool has_alarm_of_member = false;
  for (const auto& [member, origin] : alarms) {
    const bool is_own = member == deps_.member.id();
    const bool is_of_peer = raft != nullptr && !is_own;
    const AlarmStep step = judge_alarm({.origin = origin,
                                        .is_own = is_own,
                                        .member_is_absent = !is_own && is_absent(member),
                                        .raiser_is_gone = inherited_ || is_of_peer,
                                        .nearly_full = is_nearly_full(now),
                                        .space_was_freed = now.rows < clear_below,
                                        .sole_writer = is_sole_writer()})
                               .step;
    if (step == AlarmStep::kLeave) continue;
    if (origin == model::AlarmOrigin::kMember) has_alarm_of_member = true;
    const bool has_found_obsolete = out.step > AlarmStep::kHold;
    if (!has_found_obsolete) out = {step, member};
  }
  if (!has_alarm_of_member) inherited_ = false;
  return out;
}

void Quota::adopt_alarms() {
  inherited_ = true;
  check_alarm();
}

void Quota::clear(MemberId member) {
  proposal_ = Proposal::kPending;
  const Usage now = usage();
  KEELSON_LOG(env_.logger, kInfo, "space is available again; clearing the NOSPACE alarm",
              {"size-bytes", now.rows}, {"resident-bytes", now.memory});
  propose(member, model::AlarmAction::kDeactivate,
          [this](model::Reply) { proposal_ = Proposal::kNone; });
  // Only now, so that no concurrent write overtakes the proposal. A second one changes nothing.
  lingers_ = false;
}

void Quota::propose(MemberId member, model::AlarmAction action, base::Done<model::Reply> done) {
  deps_.proposer.propose(
      make_command(model::AlarmRequest{action, member, model::AlarmType::kNoSpace},
                   {.user = model::kAlarmOfMemberUser}),
      std::move(done));
}

}  // namespace keelson::store
