#include "backends/state/store/apply/applier.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "api/base/check.h"
#include "api/base/seconds.h"
#include "api/base/status.h"
#include "api/base/wake_batch.h"
#include "api/model/auth.h"
#include "backends/state/engine/write_memory.h"
#include "backends/state/store/auth/auth_effects.h"
#include "backends/state/store/snapshot/key_release.h"

namespace keelson::store {
namespace {

// A longer batch is published in several steps, to bound the wait of its first command.
constexpr size_t kMaxBatch = 512;
constexpr size_t kRecoverySlice = 4096;  // of removal, while no request waits for the thread
constexpr base::Duration kTick = std::chrono::milliseconds(500);  // as etcd's lease scan
constexpr int kStarvedElectionTimeouts = 3;

}  // namespace

absl::Status Applier::recover(std::vector<Work>& batch) {
  KEELSON_CHECK(!begun_, "recovery ends with begin()");
  apply_batch(batch);
  return halt_.ok() ? check_memory() : halt_;
}

// The replayed entries count toward the same limit as the checkpoint. Their compactions normally
// run in begin(), but here if that makes the state fit.
absl::Status Applier::check_memory() {
  const int64_t limit = env_.options.memory_refuse_bytes;
  engine::Engine& engine = deps_.slot.writer();
  engine.cache_slice();
  if (limit == 0 || engine.resident_bytes() <= limit) return absl::OkStatus();
  engine.forget_compaction_hashes();
  while (engine.work_slice(kRecoverySlice) || engine.cache_slice()) {
  }
  const int64_t occupied = engine.resident_bytes();
  if (occupied <= limit) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      "the saved state needs more than " + std::to_string(occupied >> 20) +
      " MiB of memory, the limit is " + std::to_string(limit >> 20) + " MiB");
}

void Applier::begin() {
  engine::Engine& engine = deps_.slot.writer();
  if (sink_ != nullptr) sink_->on_reset(engine.revision(), engine.compact_revision(), false);
  deps_.removal.reset(engine.compact_revision());
  engine.forget_compaction_hashes();
  // A physical compaction may have been acknowledged, so its rows must not reappear in a hash.
  while (engine.work_slice(kRecoverySlice)) {
  }
  update_learner();
  begun_ = true;
}

void Applier::update_learner() {
  const std::vector<model::Member> members = deps_.slot.writer().members();
  const auto self = std::ranges::find(members, deps_.member.id(), &model::Member::id);
  learner_ = self != members.end() && self->is_learner;
}

base::Duration Applier::run_round(std::vector<Work>& batch) {
  KEELSON_CHECK(begun_, "rounds follow the recovery");
  end_wait_for_memory();
  if (!batch.empty() && halt_.ok()) apply_batch(batch);
  if (!halt_.ok()) [[unlikely]] {
    report_halt(batch);
    return kTick;
  }
  return run_periodic_work();
}

base::Duration Applier::wait_for_memory() {
  KEELSON_CHECK(halt_.ok(), "a halted store waits for nothing");
  if (!renewals_wait_since_ && deps_.leases.renewals_need_applier())
    renewals_wait_since_ = env_.clock.now();
  return run_periodic_work();
}

// A shorter wait only delays a renewal, which counts from its arrival (leases.h). A heavy load has
// many such waits, and the lease of a dead client would last as long as the load.
bool Applier::renewals_are_starved(base::MonotonicTime now) const {
  if (!renewals_wait_since_) return false;
  return now - *renewals_wait_since_ >= kStarvedElectionTimeouts * env_.options.election_timeout;
}

void Applier::end_wait_for_memory() {
  if (!renewals_wait_since_) [[likely]]
    return;
  const base::MonotonicTime now = env_.clock.now();
  if (renewals_are_starved(now)) {
    (void)deps_.progress.advance();  // what the watchdog has counted is a part of this wait
    deps_.slot.writer().postpone_leases(now - *renewals_wait_since_);
  }
  renewals_wait_since_.reset();
}

base::Duration Applier::run_periodic_work() {
  deps_.auth.tick();
  const bool was_ready = deps_.publisher.done();
  deps_.publisher.tick();
  if (!was_ready && deps_.publisher.done()) deps_.quota.adopt_alarms();
  const bool more = run_slice();
  if (deps_.eviction.starved()) [[unlikely]]
    return kTick;  // without progress, so the watchdog takes over
  const base::MonotonicTime now = env_.clock.now();
  note_progress();  // after the clock is read, so that no lease expires by a stall before `now`
  if (now >= next_tick_) {
    tick(now);
    next_tick_ = std::min(now + kTick, deps_.compaction_timer.next());
  }
  const base::MonotonicTime next =
      std::min(next_tick_, deps_.removal.paused_until().value_or(next_tick_));
  return more ? base::Duration(0) : std::clamp(next - now, base::Duration(0), kTick);
}

bool Applier::can_apply_now(const std::vector<Work>& batch) {
  // Until the member is published, each batch needs a full round to continue that.
  if (!halt_.ok() || !deps_.publisher.done() || needs_memory()) return false;
  const engine::Engine& engine = deps_.slot.writer();
  return std::ranges::none_of(batch, [&](const Work& work) {
    return engine.touches_evicted(work.pending.command) ||
           engine::copies_values(work.pending.command);
  });
}

bool Applier::apply_now(std::vector<Work>& batch) {
  apply_batch(batch);
  KEELSON_CHECK(halt_.ok(), "a command on keys in memory never halts the store");
  return run_slice();
}

void Applier::tick(base::MonotonicTime now) {
  deps_.proposals.expire(now);
  deps_.barriers.expire(now);
  check_leader(now);
  if (!renewals_are_starved(now)) deps_.leases.expire(now);
  deps_.leases.retry_all();
  deps_.removal.expire(now);
  deps_.quota.check_alarm();
  if (now < deps_.compaction_timer.next()) return;
  const engine::Engine& engine = deps_.slot.writer();
  deps_.compaction_timer.tick(
      now, {engine.revision(), engine.compact_revision(), deps_.log_state.leader().is_leader,
            deps_.leases.backoff() == base::Duration(0)});
}

void Applier::check_leader(base::MonotonicTime now) {
  const bool changed = deps_.log_state.check_leader(now);
  const LeaderState state = deps_.log_state.leader();
  if (changed && sink_ != nullptr) sink_->on_leader(!state.lost);
  if (state.has_leader()) deps_.barriers.retry_failed();
}

// Renewals wait for the applier, so a stall must not count against their leases.
void Applier::note_progress() {
  const base::Duration lost = deps_.progress.advance();
  if (lost == base::Duration(0)) [[likely]]
    return;
  // Otherwise end_wait_for_memory() counts this time.
  if (!renewals_are_starved(env_.clock.now())) deps_.slot.writer().postpone_leases(lost);
}

bool Applier::run_slice() {
  const bool evicting = deps_.eviction.run_slice();
  deps_.quota.enforce_limits();
  deps_.hashes.hash_pending_compaction();
  return deps_.removal.run_slice() || evicting;
}

void Applier::apply_batch(std::vector<Work>& batch) {
  KEELSON_CHECK(halt_.ok(), "nothing is applied after a halt");
  base::MonotonicTime now = env_.clock.now();
  size_t unpublished = 0;
  for (Work& work : batch) {
    if (work.kind == Work::Kind::kInstall || unpublished == kMaxBatch) {
      publish();
      unpublished = 0;
    }
    apply(work, now);
    if (!halt_.ok()) [[unlikely]]
      break;
    note_progress();
    ++unpublished;
  }
  publish();
}

void Applier::apply(Work& work, base::MonotonicTime& now) {
  switch (work.kind) {
    case Work::Kind::kEntry:
      if (std::holds_alternative<model::RevisionBumpRequest>(work.pending.command.body))
        return apply_bump(work, now);
      return apply_entry(work, now);
    case Work::Kind::kEmpty:
      deps_.slot.writer().apply(model::Command{}, work.index, work.term, now);
      applied_ = work.index;
      return deps_.leases.on_empty_entry(work.term, now);
    case Work::Kind::kReleaseKeys:
      publish();
      return release_keys(env_, deps_.slot);
    case Work::Kind::kInstall:
      return install(work);
    case Work::Kind::kLeadership:
      if (work.leadership.is_leader) deps_.leases.reset_deadlines(now);
      deps_.log_state.mark_leadership_applied();
      check_leader(now);
      if (deps_.member.leaderless()) deps_.publisher.restart();
      return deps_.leases.retry_all();
    case Work::Kind::kHalt:
      halt_ = work.error;
      return;
  }
}

void Applier::apply_entry(Work& work, base::MonotonicTime& now) {
  const model::Command& command = work.pending.command;
  engine::Engine& engine = deps_.slot.writer();
  const bool new_auth_entry =
      std::holds_alternative<model::AuthRequest>(command.body) && begun_ && work.index > applied_;
  const auto evicted = work.pending.done ? engine::Evicted::kLoad : engine::Evicted::kOmit;
  engine::Applied applied = new_auth_entry
                                ? apply_auth_entry(env_, engine, work, now)
                                : engine.apply(command, work.index, work.term, now, evicted);
  if (!engine.halted().ok()) [[unlikely]] {
    halt_ = engine.halted();
    return;
  }
  applied_ = work.index;
  // One reading of the clock ends this command's duration and starts the next one's.
  const base::MonotonicTime start = std::exchange(now, env_.clock.now());
  const base::Duration took = now - start;
  env_.metrics.applied(command, applied.error == model::Error::kNone, base::seconds(took));
  if (took > env_.options.slow_apply) [[unlikely]] {
    env_.metrics.slow_apply.add();
    KEELSON_LOG(env_.logger, kWarn, "apply request took too long", {"took", took},
                {"expected-duration", env_.options.slow_apply});
  }
  if (std::holds_alternative<model::LeaseRevokeRequest>(command.body)) lease_revoked_ = true;
  if (std::holds_alternative<model::MembershipChange>(command.body)) members_changed_ = true;
  if (work.pending.done) queue_response(work, std::move(applied), now);
}

// Watchers may be at revisions that the lost history had, so all of them start again.
void Applier::apply_bump(Work& work, base::MonotonicTime& now) {
  publish();
  bumped_ = work.index > deps_.slot.writer().applied_index();
  apply_entry(work, now);
  publish();
}

void Applier::queue_response(Work& work, engine::Applied applied, base::MonotonicTime now) {
  auto& [command, done, started, bytes] = work.pending;
  if (applied.error == model::Error::kAuthOldRevision && !command.caller.simple_token.empty()) {
    responses_.push_back({deps_.auth.retry_with_token(std::move(command), std::move(done)), {}});
    return;
  }
  env_.metrics.requested(command, true, base::seconds(now - started));
  model::Reply reply{applied.error,
                     applied.revision,
                     work.term,
                     std::move(applied.body),
                     {},
                     std::move(applied.memory)};
  const auto* compaction = std::get_if<model::CompactionRequest>(&command.body);
  // As in etcd, a physical compaction also waits if an earlier one has covered its revision.
  const bool covered =
      reply.error == model::Error::kNone || reply.error == model::Error::kCompacted;
  if (compaction != nullptr && compaction->physical && covered) {
    deps_.removal.respond_when_removed(compaction->revision, std::move(reply), std::move(done));
  } else {
    responses_.push_back({std::move(done), std::move(reply)});
  }
}

void Applier::install(Work& work) {
  // The entries that the snapshot skips may have revoked any token.
  if (model::SimpleTokens* tokens = env_.options.simple_tokens) tokens->revoke_all();
  deps_.auth.update(work.engine->auth_status());
  deps_.slot.replace(std::move(work.engine));
  engine::Engine& engine = deps_.slot.writer();
  engine.publish();
  applied_ = engine.applied_index();
  deps_.log_state.publish_install();
  update_learner();
  deps_.leases.retry_all();
  deps_.removal.on_install(engine.compact_revision());
  // A history that went back may lack what this instance has published.
  if (deps_.member.leaderless()) deps_.publisher.restart();
  if (sink_ != nullptr && begun_)
    sink_->on_reset(engine.revision(), engine.compact_revision(), work.went_back);
}

// The writes that were not applied are committed, so their outcome is unknown to their clients.
void Applier::report_halt(std::vector<Work>& batch) {
  for (Work& work : batch) {
    if (work.pending.done)
      std::move(work.pending.done)(model::Reply::failed(model::Error::kStopped));
  }
  const base::MonotonicTime now = env_.clock.now();
  deps_.proposals.expire(now);
  deps_.barriers.expire(now);
  if (std::exchange(halt_reported_, true)) return;
  const std::string error = base::error_text(halt_);
  KEELSON_LOG(env_.logger, kError, "cannot apply further log entries", {"error", error});
  KEELSON_CHECK(env_.options.fatal, "cannot apply further log entries; see the previous error");
  env_.options.fatal(error);
}

void Applier::publish() {
  engine::Engine& engine = deps_.slot.writer();
  model::EventSink* sink = begun_ ? sink_ : nullptr;
  const std::span<const model::RevisionEvents> events = engine.unpublished_events();
  deps_.auth.update(engine.auth_status());
  const Revision revision = engine.publish();
  if (std::exchange(members_changed_, false)) [[unlikely]]
    update_learner();
  if (!events.empty()) env_.metrics.published(events);
  if (sink != nullptr && !events.empty()) sink->on_events(events, revision);
  const Revision compacted = engine.compact_revision();
  if (deps_.removal.on_published(compacted) && sink != nullptr) sink->on_compacted(compacted);
  if (std::exchange(bumped_, false) && sink != nullptr) sink->on_reset(revision, compacted, true);
  if (applied_.value() != 0) deps_.log.on_applied(applied_);
  for (Response& response : responses_) {
    if (response.reply.revision == 0) response.reply.revision = revision;
  }
  {
    const base::WakeBatch batch;  // of its own, so that writes do not wait for the reads below
    for (Response& response : responses_) std::move(response.done)(std::move(response.reply));
  }
  responses_.clear();
  const base::WakeBatch batch;
  deps_.barriers.on_published(applied_);
  if (std::exchange(lease_revoked_, false)) deps_.leases.retry_all();
}

}  // namespace keelson::store
