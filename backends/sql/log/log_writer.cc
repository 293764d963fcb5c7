#include "backends/sql/log/log_writer.h"

#include <string>
#include <utility>
#include <vector>

#include "api/base/check.h"
#include "api/base/seconds.h"
#include "api/base/status.h"
#include "backends/sql/tables/log_table.h"

namespace keelson::sql {

using backends::AppendFailure;

LogWriter::LogWriter(const Environment& env, const Dependencies& deps)
    : env_(env),
      deps_(deps),
      append_seconds_(env.metrics.histogram("etcd_disk_wal_fsync_duration_seconds",
                                            "Latency of committing a log batch to the database.",
                                            base::Histogram::exponential(0.001, 2, 14), {},
                                            {base::Vital::kLogSyncLatency})) {}

absl::Status LogWriter::append_next(Session& session) {
  KEELSON_CHECK(!deps_.in_flight.batch, "one batch at a time");
  const std::vector<QueuedProposal> queued = deps_.queue.take(kBatchBytes);
  if (queued.empty()) return absl::OkStatus();
  Batch& batch = deps_.in_flight.batch.emplace();
  batch.id = {env_.instance, ++counter_};
  batch.since = queued.front().since;
  for (const QueuedProposal& each : queued) {
    append_command(each.proposal.data, batch.commands);
    batch.proposals.push_back(each.proposal.id);
  }
  return send(session);
}

Append LogWriter::describe(int64_t entries, std::string_view commands) const {
  return {.id = deps_.in_flight.batch->id,
          .entries = entries,
          .commands = commands,
          .notify = deps_.registry.shared(),
          .known_seq = deps_.reader.position().seq,
          .process = deps_.progress.server_process()};
}

absl::Status LogWriter::send(Session& session) {
  const Batch& batch = *deps_.in_flight.batch;
  const base::MonotonicTime started = env_.clock.now();
  std::string encrypted;
  const Append append = describe(static_cast<int64_t>(batch.proposals.size()), batch.commands);
  const absl::StatusOr<Position> after = deps_.guard.append_error().ok()
                                             ? deps_.encryption.append(session, append, encrypted)
                                             : deps_.guard.append_error();
  const absl::StatusCode code = after.status().code();
  if (code == kConflict) return deps_.reader.catch_up(session);
  if (!after.ok()) {
    // A rejection says nothing about an earlier attempt.
    if (code == kConnectionLost || batch.resent) return after.status();
    reject(after.status());
    return absl::OkStatus();
  }
  const base::MonotonicTime now = env_.clock.now();
  if (rejections_.end()) KEELSON_LOG(env_.logger, kInfo, "the database accepts writes again");
  append_seconds_.observe(base::seconds(now - started));
  deps_.progress.note_contact(now);
  return deps_.reader.on_appended(session, *after, encrypted.empty() ? batch.commands : encrypted);
}

void LogWriter::reject(const absl::Status& status) {
  const std::string text = base::error_text(status);
  if (rejections_.is_due(text, env_.clock.now())) {
    KEELSON_LOG(env_.logger, kError, "the database rejects writes", {"error", text});
  }
  deps_.listener.on_committed({});  // the database responds, so the log is not stuck
  const bool only_reserve_left = status.code() == kOnlyReserveLeft;
  deps_.in_flight.fail(only_reserve_left ? AppendFailure::kNoSpace : AppendFailure::kRefused);
  // Lease renewals may have been in the batch, so leases are extended in both cases.
  if (only_reserve_left || status.code() == kNoWrites) no_writes_ = true;
}

absl::Status LogWriter::resolve(Session& session) {
  KEELSON_CHECK(deps_.in_flight.batch, "a batch is in flight");
  Batch& batch = *deps_.in_flight.batch;
  const auto has_expired = [&] {
    return env_.clock.now() - batch.since >= env_.options.append_timeout;
  };
  // If the ID is still free, this one round trip settles the batch. Queued writes wait meanwhile.
  if (has_expired() && deps_.guard.append_error().ok()) {
    const absl::Status fenced = fence_off(session);
    if (fenced.ok() || fenced.code() == kConnectionLost) return fenced;
  }
  bool found = false;
  const auto look = [&]() -> absl::Status {
    KEELSON_ASSIGN_OR_RETURN(found, has_batch(session, batch.id));
    return absl::OkStatus();
  };
  absl::Status looked = session.transaction([&]() -> absl::Status {
    KEELSON_RETURN_IF_ERROR(lock_head(session));
    return look();
  });
  // On Galera the lock loses to every append on another node, so it might never be had. If the
  // batch arrives after this look, it makes the next sending or the empty batch fail.
  if (looked.code() == kConflict) looked = look();
  if (looked.code() != kNoWrites) KEELSON_RETURN_IF_ERROR(looked);
  if (found) KEELSON_RETURN_IF_ERROR(deps_.reader.catch_up(session));
  // Without writes the ID cannot be taken. A batch in a checkpoint may have been the empty one.
  if (found || !looked.ok() || !deps_.guard.append_error().ok()) {
    deps_.in_flight.fail(AppendFailure::kUnknown);
    return absl::OkStatus();
  }
  if (!has_expired()) {
    batch.resent = true;
    return send(session);
  }
  const absl::Status fenced = fence_off(session);
  if (fenced.code() != kConflict) KEELSON_RETURN_IF_ERROR(fenced);
  return deps_.reader.catch_up(session);
}

// Takes the batch's ID, so that no delayed packet of the old connection can append the batch.
// kConflict: the ID is taken already.
absl::Status LogWriter::fence_off(Session& session) {
  KEELSON_RETURN_IF_ERROR(session.append(describe(0, "")).status());
  deps_.in_flight.fail(AppendFailure::kRefused);
  return absl::OkStatus();
}

}  // namespace keelson::sql
