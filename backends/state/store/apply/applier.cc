#include "backends/state/store/apply/applier.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "api/base/check.h"
#include "api/base/seconds.h"
#include "api/base/status.h"
#include "api/model/auth.h"
#include "backends/state/store/auth/auth_effects.h"
#include "backends/state/store/snapshot/key_release.h"

namespace keelson::store {
namespace {

// A batch is published at the latest after so many commands, to bound the wait of the first.
constexpr size_t kMaxBatch = 512;
constexpr size_t kRecoverySlice = 4096;  // of removal, while nobody waits for the thread
constexpr base::Duration kTick = std::chrono::milliseconds(500);  // as etcd's lease scan

}  // namespace

Applier::Applier(Common& common, const Moved& moved) : common_(common), moved_(moved) {}

absl::Status Applier::recover(std::vector<Work>& work) {
  apply_all(work);
  return halted_.ok() ? check_memory() : halted_;
}

// What the log's entries add to the checkpoint is bounded like the checkpoint itself. What their
// compactions remove would go in begin(); it goes at once where it matters.
absl::Status Applier::check_memory() {
  const int64_t limit = common_.options.memory_refuse_bytes;
  engine::Engine& engine = common_.slot.writer();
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
  engine::Engine& engine = common_.slot.writer();
  if (common_.sink != nullptr) {
    common_.sink->on_reset(engine.revision(), engine.compact_revision(), false);
  }
  moved_.removal.begin_at(engine.compact_revision());
  engine.forget_compaction_hashes();
  // A physical compaction may have been acknowledged, so its rows must not reappear in a hash.
  while (engine.work_slice(kRecoverySlice)) {
  }
  note_members();
  begun_ = true;
}

void Applier::note_members() {
  const std::vector<model::Member> members = common_.slot.writer().members();
  const auto self = std::ranges::find(members, common_.self(), &model::Member::id);
  common_.learner = self != members.end() && self->is_learner;
}

base::Duration Applier::move(std::vector<Work>& work) {
  // Before anything is removed: was the store full when it was stopped?
  if (next_tick_ == base::MonotonicTime()) moved_.space.look();
  if (!work.empty() && halted_.ok()) apply_all(work);
  if (!halted_.ok()) [[unlikely]] {
    tell_halted(work);
    return kTick;
  }
  moved_.auth.tick();
  if (!moved_.introduction.done()) moved_.introduction.go_on();
  const bool more = slice();
  const base::MonotonicTime now = common_.parts.clock.now();
  if (now >= next_tick_) {
    tick(now);
    next_tick_ = std::min(now + kTick, moved_.compaction_timer.next());
  }
  const base::MonotonicTime next =
      std::min(next_tick_, moved_.removal.paused_until().value_or(next_tick_));
  return more ? base::Duration(0) : std::clamp(next - now, base::Duration(0), kTick);
}

bool Applier::apply_small(std::vector<Work>& work) {
  apply_all(work);
  KEELSON_CHECK(halted_.ok(), "a command on keys in memory never ends the store");
  return slice();
}

void Applier::tick(base::MonotonicTime now) {
  moved_.proposals.expire(now);
  moved_.reads.expire(now);
  watch_leader(now);
  moved_.leases.expire(now);
  moved_.leases.try_again();
  moved_.removal.expire(now);
  moved_.space.look();
  if (now < moved_.compaction_timer.next()) return;
  const engine::Engine& engine = common_.slot.writer();
  moved_.compaction_timer.tick(
      now, {engine.revision(), engine.compact_revision(), common_.log_state.leader().is_leader,
            moved_.leases.delay() == base::Duration(0)});
}

void Applier::watch_leader(base::MonotonicTime now) {
  const bool changed = common_.log_state.check_leader(now);
  const LeaderState state = common_.log_state.leader();
  if (changed && common_.sink != nullptr) common_.sink->on_leader(!state.lost);
  if (state.has_leader()) moved_.reads.leader_is_there();
}

bool Applier::slice() {
  const bool evicting = moved_.values.slice();
  moved_.space.enforce_limits();
  moved_.hashes.begin_compaction();
  return moved_.removal.slice() || evicting;
}

void Applier::apply_all(std::vector<Work>& batch) {
  base::MonotonicTime now = common_.parts.clock.now();
  size_t unpublished = 0;
  for (Work& work : batch) {
    if (work.kind == Work::Kind::kInstall || unpublished == kMaxBatch) {
      publish();
      unpublished = 0;
    }
    apply_one(work, now);
    if (!halted_.ok()) [[unlikely]]
      break;
    ++unpublished;
  }
  publish();
}

void Applier::apply_one(Work& work, base::MonotonicTime& now) {
  switch (work.kind) {
    case Work::Kind::kEntry:
      return apply_entry(work, now);
    case Work::Kind::kEmpty:
      common_.slot.writer().apply(model::Command{}, work.index, work.term, now);
      applied_ = work.index;
      return moved_.leases.begin_term(work.term, now);
    case Work::Kind::kReleaseKeys:
      publish();
      return release_keys(common_);
    case Work::Kind::kInstall:
      return install(work);
    case Work::Kind::kLeadership:
      moved_.leases.lead(work.leadership, now);
      watch_leader(now);
      if (common_.leaderless) moved_.introduction.begin_anew();
      return moved_.leases.try_again();
    case Work::Kind::kHalt:
      halted_ = *work.error;
      return;
    case Work::Kind::kTurn:
      return;
  }
}

void Applier::apply_entry(Work& work, base::MonotonicTime& now) {
  const model::Command& command = work.pending.command;
  StoreMetrics& metrics = common_.metrics;
  engine::Engine& engine = common_.slot.writer();
  const bool new_auth_entry =
      std::holds_alternative<model::AuthRequest>(command.body) && begun_ && work.index > applied_;
  const auto evicted = work.pending.done ? engine::Evicted::kLoad : engine::Evicted::kOmit;
  engine::Applied applied = new_auth_entry
                                ? apply_auth_entry(common_, work, now)
                                : engine.apply(command, work.index, work.term, now, evicted);
  if (!engine.halted().ok()) [[unlikely]] {
    halted_ = engine.halted();
    return;
  }
  applied_ = work.index;
  // One look at the clock per command serves its duration and the next one's start.
  const base::MonotonicTime end = common_.parts.clock.now();
  const base::Duration took = end - now;
  now = end;
  metrics.applied(command, applied.error == model::Error::kNone, base::seconds(took));
  if (took > common_.options.slow_apply) [[unlikely]] {
    metrics.slow_apply.add();
    KEELSON_LOG(common_.parts.logger, kWarn, "apply request took too long", {"took", took},
                {"expected-duration", common_.options.slow_apply});
  }
  if (std::holds_alternative<model::LeaseRevokeRequest>(command.body)) revoked_ = true;
  if (std::holds_alternative<model::MembershipChange>(command.body)) members_changed_ = true;
  if (!command.caller.user.empty()) moved_.auth.on_applied(command, now);
  if (!work.pending.done) return;
  if (applied.error == model::Error::kAuthOldRevision && !command.caller.simple_token.empty()) {
    Pending& write = work.pending;
    answers_.push_back(
        {moved_.auth.retry_with_token(std::move(write.command), std::move(write.done)), {}});
    return;
  }
  metrics.requested(command, true, base::seconds(end - work.pending.started));
  Answer answer{std::move(work.pending.done), model::Reply{.error = applied.error,
                                                           .revision = applied.revision,
                                                           .term = work.term,
                                                           .body = std::move(applied.body)}};
  const auto* compaction = std::get_if<model::CompactionRequest>(&command.body);
  // Also one that comes second waits for the removal (etcd: compactBarrier).
  bool removal = applied.error == model::Error::kNone || applied.error == model::Error::kCompacted;
  if (compaction != nullptr && compaction->physical && removal) {
    moved_.removal.await_physical(compaction->revision, std::move(answer));
  } else {
    answers_.push_back(std::move(answer));
  }
}

void Applier::install(Work& work) {
  // The entries that the snapshot skips may have revoked any token.
  if (model::SimpleTokens* tokens = common_.options.simple_tokens) tokens->revoke_all();
  moved_.auth.update(work.engine->auth_status());
  common_.slot.replace(std::move(work.engine));
  engine::Engine& engine = common_.slot.writer();
  engine.publish();
  applied_ = engine.applied_index();
  common_.log_state.publish_install();
  note_members();
  moved_.removal.begin_at(engine.compact_revision());
  moved_.leases.try_again();
  moved_.removal.end_all(model::Error::kNone);
  // A history that went back may be one from before this process introduced itself.
  if (common_.leaderless) moved_.introduction.begin_anew();
  if (common_.sink != nullptr && begun_) {
    common_.sink->on_reset(engine.revision(), engine.compact_revision(), work.went_back);
  }
}

// What was to be applied after it stays without effect here, and its outcome unknown.
void Applier::tell_halted(std::vector<Work>& batch) {
  for (Work& work : batch) {
    if (work.pending.done)
      std::move(work.pending.done)(model::Reply::failed(model::Error::kStopped));
  }
  const base::MonotonicTime now = common_.parts.clock.now();
  moved_.proposals.expire(now);
  moved_.reads.expire(now);
  if (std::exchange(halt_told_, true)) return;
  const std::string error = base::error_text(halted_);
  KEELSON_LOG(common_.parts.logger, kError, "cannot apply further log entries", {"error", error});
  KEELSON_CHECK(common_.options.fatal, "cannot apply further log entries; see the previous error");
  common_.options.fatal(error);
}

// Shows what was applied to readers, then to watchers, then answers.
void Applier::publish() {
  engine::Engine& engine = common_.slot.writer();
  model::EventSink* sink = begun_ ? common_.sink : nullptr;
  std::span<const model::RevisionEvents> events = engine.unpublished_events();
  moved_.auth.update(engine.auth_status());
  const Revision revision = engine.publish();
  if (std::exchange(members_changed_, false)) [[unlikely]]
    note_members();
  if (!events.empty()) common_.metrics.published(events);
  if (sink != nullptr && !events.empty()) sink->on_events(events, revision);
  const Revision compacted = engine.compact_revision();
  if (moved_.removal.note(compacted) && sink != nullptr) sink->on_compacted(compacted);
  if (applied_.value() != 0) common_.parts.log.on_applied(applied_);
  for (Answer& answer : answers_) {
    if (answer.reply.revision == 0) answer.reply.revision = revision;
  }
  if (!common_.options.answer_batch || answers_.empty()) {
    answer_all();
  } else {
    common_.options.answer_batch([this]() KEELSON_WITH_TURN { answer_all(); });
  }
  moved_.reads.published(applied_);
  if (std::exchange(revoked_, false)) moved_.leases.try_again();
}

void Applier::answer_all() {
  for (Answer& answer : answers_) std::move(answer.done)(std::move(answer.reply));
  answers_.clear();
}

}  // namespace keelson::store
