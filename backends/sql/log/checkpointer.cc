#include "backends/sql/log/checkpointer.h"

#include <algorithm>
#include <memory>

#include "api/base/seconds.h"
#include "api/base/status.h"
#include "api/model/key_value.h"
#include "backends/sql/tables/log_table.h"

namespace keelson::sql {

namespace {
constexpr base::Duration kBusyDelay = std::chrono::seconds(1);
// Only a checkpoint frees the space of compacted rows, and a compaction finishes without a log
// entry.
constexpr base::Duration kOutOfSpaceInterval = std::chrono::seconds(1);

// In an exclusive database, appends wait for every transaction, so those are short. They grow with
// the unsaved log, or a checkpoint that takes turns with large batches would fall ever further
// behind.
int64_t exclusive_transaction_bytes(uint64_t unsaved_bytes) {
  constexpr int64_t kTransactionsPerCheckpoint = 16, kMinBytes = int64_t{1} << 20;
  return std::clamp(static_cast<int64_t>(unsaved_bytes) / kTransactionsPerCheckpoint, kMinBytes,
                    kMaxTransactionBytes);
}

int64_t mean_key_bytes(const backends::CheckpointSource& source) {
  int64_t rows = 0, bytes = 0;
  source.key_row_sizes([&](std::string_view, std::string_view row) {
    if (model::KeyValue kv; model::decode(row, kv)) bytes += std::ssize(kv.key);
    ++rows;
    return true;
  });
  return rows == 0 ? 0 : bytes / rows;
}

}  // namespace

Checkpointer::Checkpointer(const Environment& env, const Dependencies& deps)
    : env_(env),
      deps_(deps),
      writer_({env.instance, deps.between_transactions, env.database.exclusive()}),
      duration_seconds_(env.metrics.histogram(
          "etcd_disk_backend_commit_duration_seconds", "Latency of saving a checkpoint.",
          base::Histogram::exponential(0.001, 2, 14), {}, {base::Vital::kCheckpointLatency})),
      last_attempt_(env.clock.now()) {}

bool Checkpointer::add_log_bytes(uint64_t bytes) {
  const uint64_t before = unsaved_bytes_.fetch_add(bytes);
  report_growth();
  return before < env_.options.checkpoint_bytes && before + bytes >= env_.options.checkpoint_bytes;
}

bool Checkpointer::due(base::MonotonicTime now) const {
  if (backing_off(now)) return false;
  if (env_.database.out_of_space() && now - last_attempt_ >= kOutOfSpaceInterval) return true;
  const uint64_t bytes = unsaved_bytes_;
  return bytes >= env_.options.checkpoint_bytes ||
         (bytes > 0 && now - last_attempt_ >= env_.options.checkpoint_interval);
}

void Checkpointer::measure_once(backends::LogListener& listener) {
  if (tombstone_bytes_ >= 0 || !env_.database.exclusive()) return;
  if (const auto source = listener.unpinned_checkpoint()) measure(*source);
}

void Checkpointer::measure(const backends::CheckpointSource& source) {
  constexpr int64_t kTombstoneOverhead = 64;  // its columns, index entry and journal entry
  const backends::RowTotals totals = source.key_totals();
  // The scan visits every row, so it waits until a good part of them may have changed.
  if (bytes_until_key_scan_ <= 0) {
    mean_key_bytes_ = mean_key_bytes(source);
    bytes_until_key_scan_ = totals.bytes / 2;
  }
  tombstone_bytes_ = totals.rows * (kTombstoneOverhead + mean_key_bytes_ * 5 / 4);
  report_growth();
}

// Rows may leave half of each page empty.
void Checkpointer::report_growth() {
  if (const int64_t tombstones = tombstone_bytes_; tombstones >= 0)
    env_.database.expect_growth(tombstones + 2 * static_cast<int64_t>(unsaved_bytes_));
}

absl::StatusOr<bool> Checkpointer::save(Session& session, backends::LogListener& listener) {
  const uint64_t bytes = unsaved_bytes_;
  const base::MonotonicTime started = last_attempt_ = env_.clock.now();
  const auto postpone = [&] {
    back_off(started + kBusyDelay);
    return false;
  };
  const uint64_t loads = deps_.progress.load_count();
  const std::unique_ptr<backends::CheckpointSource> source = listener.checkpoint();
  const Position position = deps_.progress.position();
  // After a load, the position of one history would vouch for the state of another.
  if (source == nullptr || loads % 2 != 0 || loads != deps_.progress.load_count())
    return postpone();
  if (env_.database.exclusive()) {
    transaction_bytes_ = exclusive_transaction_bytes(bytes);
    bytes_until_key_scan_ -= static_cast<int64_t>(bytes);
    measure(*source);
  }
  const absl::StatusOr<CheckpointResult> result =
      writer_.save(session, {*source, position, *deps_.encryption.writing(), transaction_bytes_});
  if (result.status().code() == kStaleKeyring && deps_.encryption.configured()) {
    deps_.encryption.key_manager()->refresh_soon();
    return postpone();
  }
  KEELSON_RETURN_IF_ERROR(result.status());
  if (*result == CheckpointResult::kRetry) return postpone();
  if (*result == CheckpointResult::kWrongHistory) deps_.queue.request({.read = true});
  unsaved_bytes_ -= bytes;
  // What was read but not yet applied, such as a bump, must not wait for the next write.
  if (source->index().value() + 1 < position.next_index) ++unsaved_bytes_;
  report_growth();
  if (*result == CheckpointResult::kSaved) {
    const base::Duration took = env_.clock.now() - started;
    duration_seconds_.observe(base::seconds(took));
    KEELSON_LOG(env_.logger, kInfo, "saved snapshot", {"snapshot-index", source->index().value()},
                {"took", took});
  }
  return true;
}

absl::Status Checkpointer::truncate(Session& session, int64_t lowest_seq) {
  KEELSON_ASSIGN_OR_RETURN(const CheckpointHeader header, read_header(session));
  int64_t last = header.at.seq;
  // The only instance of an exclusive database has applied what the tables hold.
  if (lowest_seq < last && !env_.database.exclusive()) {
    KEELSON_ASSIGN_OR_RETURN(
        const int64_t first_retained,
        first_batch_within(session, env_.options.retained_log_bytes, lowest_seq));
    last = std::min(last, std::max(lowest_seq, first_retained - 1));
  }
  KEELSON_RETURN_IF_ERROR(truncate_log(session, last, transaction_bytes_));
  return session.clean_up();
}

}  // namespace keelson::sql
