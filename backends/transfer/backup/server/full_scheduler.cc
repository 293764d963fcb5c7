#include "backends/transfer/backup/server/full_scheduler.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/transfer/backup/server/full_backups.h"
#include "backends/transfer/backup/server/timeline_search.h"

namespace keelson::backup {

namespace {

constexpr base::Duration kRefreshInterval = std::chrono::minutes(1);
// A check lists every segment, which takes a request for each thousand.
constexpr base::Duration kCheckInterval = std::chrono::minutes(10);
// This one downloads the files. A new full backup replaces it.
constexpr base::Duration kContentCheckInterval = std::chrono::hours(7);
constexpr base::Duration kMaxBackoff = std::chrono::minutes(5);

model::FullBackup describe(const FullEntry& full, const std::string& timeline) {
  return {full.name.snapshot_path(timeline), full.name.revision, absl::ToUnixMillis(full.name.time),
          static_cast<int64_t>(full.size)};
}

}  // namespace

FullScheduler::FullScheduler(const Context& context)
    : context_(context), last_current_(wall_time(context.runtime.clock)) {}

void FullScheduler::step(const Step& step) {
  if (step.requested) return back_up(step);
  const base::MonotonicTime now = context_.runtime.clock.now();
  const std::string& timeline = step.tip.timeline;
  if (now < next_attempt_) return;
  // The listing comes first, because another member may have taken the backup that is due.
  absl::Status status =
      is_due(step.tip) || now >= next_refresh_ ? refresh(timeline) : absl::Status();
  if (status.ok() && step.active && now >= next_check_ && !is_due(step.tip)) status = check(step);
  if (!status.ok()) return note_failure(status);
  if (step.active && is_due(step.tip)) back_up(step);
}

absl::Status FullScheduler::refresh(const std::string& timeline) {
  KEELSON_ASSIGN_OR_RETURN(std::vector<FullEntry> fulls, list_fulls(context_.objects, timeline));
  const bool empty = fulls.empty();
  std::erase_if(
      fulls, [&](const FullEntry& entry) { return !entry.complete() || entry.name == damaged_; });
  for (; !fulls.empty(); fulls.pop_back()) {
    const absl::StatusOr<Manifest> manifest =
        check_manifest(context_.objects, timeline, fulls.back());
    if (is_unreadable(manifest.status())) continue;
    KEELSON_RETURN_IF_ERROR(manifest.status());
    encryption_ = manifest->encryption;
    break;
  }
  next_refresh_ = context_.runtime.clock.now() + kRefreshInterval;
  base::Lock lock(mutex_);
  if (timeline != timeline_) broken_at_ = absl::InfinitePast();
  // The archiver misses an emptied destination if it was just about to replace the head.
  if (timeline == timeline_ && empty && !fulls_.empty()) {
    context_.counters.gaps.add();
    KEELSON_LOG(context_.runtime.logger, kWarn,
                "the full backups are gone; check that the destination is still mounted",
                {"timeline", timeline});
  }
  fulls_ = std::move(fulls);
  timeline_ = timeline;
  return absl::OkStatus();
}

absl::Status FullScheduler::check(const Step& step) {
  const base::MonotonicTime now = context_.runtime.clock.now();
  const bool content = now >= next_content_check_;
  const absl::StatusOr<Damage> damage =
      check_newest_point(context_, step.tip.timeline, content, step.idle);
  if (absl::IsCancelled(damage.status())) return absl::OkStatus();
  KEELSON_RETURN_IF_ERROR(damage.status());
  next_check_ = now + kCheckInterval;
  if (content) next_content_check_ = now + kContentCheckInterval;
  if (damage->status.ok()) return absl::OkStatus();
  context_.counters.gaps.add();
  KEELSON_LOG(context_.runtime.logger, kWarn,
              "the newest point cannot be restored; taking a full backup",
              {"error", base::error_text(damage->status)});
  if (damage->full) damaged_ = damage->full;
  base::Lock lock(mutex_);
  broken_at_ = std::max(step.tip.head.latest_time(), newest_time().value_or(absl::InfinitePast()));
  std::erase_if(fulls_, [&](const FullEntry& entry) { return entry.name == damaged_; });
  return absl::OkStatus();
}

bool FullScheduler::is_due(const Tip& tip) {
  const absl::Time now = wall_time(context_.runtime.clock);
  const bool keys_changed = encryption_mark(context_.key_manager.keys()->keyring()) != encryption_;
  base::Lock lock(mutex_);
  // While members have different keys, only the writer's count.
  keys_changed_ = keys_changed && tip.head.writer_member == context_.cluster.local_id();
  if (now >= due(tip)) return true;
  last_current_ = now;
  status_ = absl::OkStatus();
  return false;
}

bool FullScheduler::chained(const Tip& tip) const {
  return tip.timeline == timeline_ && !fulls_.empty() &&
         fulls_.back().name.time > std::max(broken_at_, tip.head.broken_at) &&
         fulls_.back().name.revision >= tip.head.chain_start;
}

std::optional<absl::Time> FullScheduler::newest_time() const {
  const absl::Time limit = wall_time(context_.runtime.clock) + kMaxClockSkew;
  const auto newest = std::find_if(fulls_.rbegin(), fulls_.rend(),
                                   [&](const FullEntry& full) { return full.name.time <= limit; });
  return newest == fulls_.rend() ? std::nullopt : std::optional(newest->name.time);
}

absl::Time FullScheduler::due(const Tip& tip) const {
  const std::optional<absl::Time> newest = newest_time();
  if (!chained(tip) || keys_changed_ || !newest)
    return std::min(last_current_, wall_time(context_.runtime.clock) - absl::Seconds(1));
  return context_.options.schedule.next(*newest);
}

void FullScheduler::note_failure(const absl::Status& status) {
  context_.counters.full_failures.add();
  backoff_ = std::clamp<base::Duration>(2 * backoff_, std::chrono::seconds(1), kMaxBackoff);
  next_attempt_ = context_.runtime.clock.now() + backoff_;
  KEELSON_LOG(context_.runtime.logger, kWarn, "failed to take a full backup",
              {"backup-url", context_.options.url}, {"error", base::error_text(status)});
  base::Lock lock(mutex_);
  status_ = status;
}

void FullScheduler::back_up(const Step& step) {
  const Tip& tip = step.tip;
  KEELSON_CHECK(tip.confirmed, "a copy of a store does not prune the timeline of its original");
  const base::MonotonicTime begun = context_.runtime.clock.now();
  if (step.requested) refresh(tip.timeline).IgnoreError();  // the backup reports an outage
  base::Lock lock(mutex_);
  const absl::Time previous = timeline_ == tip.timeline
                                  ? newest_time().value_or(absl::InfinitePast())
                                  : absl::InfinitePast();
  lock.unlock();
  Retention limits = context_.options.retention;
  // The limits may have been lowered since, to make room for this backup. A failure recurs below.
  Pruner expired = pruner(tip, step.idle);
  if (expired.prune_fulls({limits, BackupAge::at(previous, tip.head)}).ok() &&
      expired.has_expired_fulls())
    expired.prune_segments().IgnoreError();
  absl::StatusOr<FullEntry> full = take_full_backup(context_, tip, previous);
  if (absl::IsResourceExhausted(full.status())) {
    make_room(step.location, step.idle);
    full = take_full_backup(context_, tip, previous);
  }
  if (!full.ok()) {
    note_failure(full.status());
    return step.on_result(full.status());
  }
  backoff_ = base::Duration(0);
  next_attempt_ = next_refresh_ = begun;
  next_content_check_ = context_.runtime.clock.now() + kContentCheckInterval;
  const model::FullBackup result = describe(*full, tip.timeline);
  KEELSON_LOG(context_.runtime.logger, kInfo, "saved and verified a full backup",
              {"path", result.path}, {"revision", result.revision}, {"size-bytes", result.bytes},
              {"took", context_.runtime.clock.now() - begun});
  // A backup that a jump of the clock may have made due does not replace an older one. The head has
  // no gap yet if the clock has only just jumped.
  const std::vector<TimeGap>& gaps = tip.head.time_gaps;
  const bool jumped =
      (!gaps.empty() && gaps.back().to > previous) || full->name.time > tip.head.time + kMinTimeGap;
  if (!step.requested && limits.count != 0 && jumped) ++limits.count;
  const absl::Status pruned =
      expired.prune_fulls({limits, BackupAge::at(full->name.time, tip.head)}, full->name);
  if (refresh(tip.timeline).ok()) is_due(tip);  // otherwise the next step repeats it
  step.on_result(result);
  note_retention(pruned.ok() ? expired.prune_segments() : pruned);
}

void FullScheduler::make_room(const std::string& location, absl::FunctionRef<bool()> idle) {
  const absl::StatusOr<std::vector<Tip>> tips = own_timelines(context_, location);
  if (!tips.ok()) return note_retention(tips.status());
  Retention limits = context_.options.retention;
  if (limits.count > 1) --limits.count;
  const absl::Time now = wall_time(context_.runtime.clock);
  for (const Tip& tip : *tips) {
    Pruner expired = pruner(tip, idle);
    const absl::Status pruned =
        expired.prune_fulls({limits, BackupAge::at(now, tip.head), absl::ZeroDuration()});
    note_retention(pruned.ok() ? expired.prune_segments() : pruned);
  }
  next_refresh_ = {};
}

Pruner FullScheduler::pruner(const Tip& tip, absl::FunctionRef<bool()> idle) const {
  const auto log = [this](const std::string& path) {
    KEELSON_LOG(context_.runtime.logger, kInfo, "deleted an expired full backup", {"path", path});
  };
  return {context_.objects, context_.runtime.digests, tip.timeline, {false, log, idle}};
}

void FullScheduler::note_retention(const absl::Status& status) {
  if (status.ok()) return;
  context_.counters.retention_failures.add();
  KEELSON_LOG(context_.runtime.logger, kWarn, "failed to delete expired backups",
              {"error", base::error_text(status)});
}

bool FullScheduler::has_backup(const Tip& tip) const {
  base::Lock lock(mutex_);
  return chained(tip);
}

absl::Time FullScheduler::broken_at(const std::string& timeline) const {
  base::Lock lock(mutex_);
  return timeline == timeline_ ? broken_at_ : absl::InfinitePast();
}

void FullScheduler::report(const std::optional<Tip>& tip, model::BackupStatus& out) const {
  base::Lock lock(mutex_);
  const absl::Duration overdue =
      wall_time(context_.runtime.clock) - (tip ? due(*tip) : last_current_);
  out.overdue = absl::ToChronoNanoseconds(std::max(overdue, absl::ZeroDuration()));
  out.error = base::error_text(status_);
  for (const FullEntry& full : fulls_) out.full.push_back(describe(full, timeline_));
  if (fulls_.empty()) return;
  out.archived_revision = out.full.back().revision;
  out.archived_time_ms = out.full.back().time_ms;
  if (!tip || !chained(*tip)) return;
  out.archived_revision = std::max(out.archived_revision, tip->head.revision);
  out.archived_time_ms = std::max(out.archived_time_ms, absl::ToUnixMillis(tip->head.time));
}

}  // namespace keelson::backup
