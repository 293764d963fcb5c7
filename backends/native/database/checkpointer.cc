#include "backends/native/database/checkpointer.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/native/replication/members_snapshot.h"

namespace keelson::native {

using base::IoError;

namespace {
// The thread looks again after so many appended bytes.
constexpr uint64_t kLookEvery = uint64_t{512} << 10;
// Zeros of the next segment for each byte of this one: it is whole when half of this one is full.
constexpr uint64_t kZerosPerByte = 2;
// Zeros save a fixed cost per sync and add one per byte, so larger batches are better off without.
constexpr uint64_t kMaxZeroFilledBatch = uint64_t{24} << 10;
constexpr uint64_t kMaxPacedBytes = uint64_t{32} << 20;  // of the WAL, since the last checkpoint
// What failed is tried again behind so many bytes of the log.
constexpr uint64_t kTryAgain = uint64_t{8} << 20;
// The state cannot be had while compaction removes rows; one that is asked for waits for that.
constexpr base::Duration kAskAgain = std::chrono::milliseconds(20);
// Neither a change of the keys nor the age of the file is signalled.
constexpr base::Duration kPollInterval = std::chrono::milliseconds(200);
// A store without room for its newest values asks for a checkpoint after every write.
constexpr base::Duration kRequestInterval = std::chrono::milliseconds(40);
// A failed rewrite may have read the whole file, so the next waits this many times as long as it
// took. One that only returns space or repairs the file also waits for the delay.
constexpr int kRewriteRetryFactor = 10;
constexpr base::Duration kRewriteRetryDelay = std::chrono::seconds(30);
// How long a stop waits for the store to apply what is committed.
constexpr base::Duration kApplyTimeout = std::chrono::seconds(5);

bool is_interruption(const IoError& error) {
  return error.code == EAGAIN || error.code == ECANCELED;
}

CheckpointSchedule::Limits schedule_limits(const NativeOptions& options) {
  return {.record_bytes = options.checkpoint_bytes,
          .record_entries = options.snapshot_count,
          .by_time = options.keep_database_current,
          .request_interval = options.stepped ? base::Duration::zero() : kRequestInterval};
}
}  // namespace

Checkpointer::Checkpointer(CheckpointParts parts, uint64_t behind)
    : parts_(std::move(parts)),
      schedule_(schedule_limits(parts_.options), parts_.database.saved_index().value()),
      tended_bytes_(behind),
      wal_bytes_(behind) {}

// --- The thread ---

void Checkpointer::start() {
  {
    base::Lock lock(mutex_);
    KEELSON_CHECK(!running_, "the checkpointer is started once");
    running_ = true;
  }
  measure_disk();
  if (!parts_.options.stepped) {
    thread_ = parts_.system.threads.start("checkpoint", [this] { run(); });
  }
}

void Checkpointer::stop() {
  std::vector<Defragmentation> left;
  {
    base::Lock lock(mutex_);
    if (!running_) return;
    running_ = false;
  }
  stopping_ = true;
  wake_.notify_one();
  thread_.reset();
  stopping_ = false;
  {
    base::Lock lock(mutex_);
    left = std::exchange(defragmentations_, {});
  }
  for (Defragmentation& each : left) std::move(each.done)(model::Error::kStopped);
}

void Checkpointer::wake() {
  {
    base::Lock lock(mutex_);
    woken_ = true;
  }
  wake_.notify_one();
}

void Checkpointer::log_grew(uint64_t bytes) {
  if (bytes == 0) return;
  wal_batches_.fetch_add(1, std::memory_order_relaxed);
  const uint64_t now = wal_bytes_.fetch_add(bytes) + bytes;
  const uint64_t every = std::min(kLookEvery, parts_.options.checkpoint_bytes);
  if (now / every != (now - bytes) / every) wake();
}

void Checkpointer::released() {
  released_ = true;
  wake();
}

void Checkpointer::request_checkpoint() {
  if (!requested_.load(std::memory_order_relaxed) && !requested_.exchange(true)) wake();
}

void Checkpointer::defragment(base::Done<model::Error> done) {
  {
    base::Lock lock(mutex_);
    if (running_) {
      defragmentations_.push_back({parts_.system.clock.now(), std::move(done)});
      woken_ = true;
      wake_.notify_one();
      return;
    }
  }
  std::move(done)(model::Error::kStopped);
}

// No failure here is final, except that of a sync: the log is whole without a spare, with old
// segments, and without a newer checkpoint. A full disk shows at the next segment.
void Checkpointer::run() {
  base::Lock lock(mutex_);
  while (running_) {
    const bool pending = requested_ || !defragmentations_.empty();
    lock.wait_for(wake_, pending ? kAskAgain : kPollInterval,
                  [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return !running_ || woken_; });
    if (!running_) return;
    woken_ = false;
    lock.unlock();
    run_once();
    lock.lock();
  }
}

void Checkpointer::step() {
  KEELSON_CHECK(parts_.options.stepped, "step() takes the place of the thread");
  run_once();
}

// A spare comes first, for the log would wait for it; then what frees space; then what takes long.
void Checkpointer::run_once() {
  tend_segments();
  defragment_now();
  save_if_due();
  reclaim_space();
  if (parts_.encryption.configured()) reencrypt();
  rewrite_if_useful();
  parts_.database.close_replaced();
}

// --- Segments ---

void Checkpointer::measure_disk() {
  const uint64_t now = wal_bytes_;
  disk_.measure(
      {now, now - saved_wal_bytes_, parts_.database.reusable_bytes(), parts_.database.rows()});
  parts_.files.set_tight(disk_.tight());
}

void Checkpointer::tend_segments() {
  measure_disk();
  const uint64_t now = wal_bytes_;
  if (now - tended_bytes_ >= std::min(kLookEvery, parts_.options.checkpoint_bytes)) {
    const uint64_t grown = now - std::exchange(tended_bytes_, now);
    const bool small_batches = grown <= wal_batches_.exchange(0) * kMaxZeroFilledBatch;
    parts_.files.uncache_finished();
    if (now >= spare_retry_at_) prepare_spare(grown * kZerosPerByte, small_batches);
  }
  if (released_.exchange(false) && remove_segment()) released();
}

void Checkpointer::prepare_spare(uint64_t at_most, bool zero_fill) {
  IoError error = parts_.files.prepare_spare(at_most, zero_fill);
  if (error.ok()) return;
  spare_retry_at_ = wal_bytes_ + kTryAgain;
  KEELSON_LOG(parts_.system.logger, kWarn, "failed to preallocate a WAL segment",
              {"error", error.text()});
}

bool Checkpointer::remove_segment() {
  bool more = false;
  IoError error = parts_.files.remove_released(more);
  if (error.ok()) return more;
  KEELSON_LOG(parts_.system.logger, kWarn, "failed to remove a WAL segment",
              {"error", error.text()});
  return more;
}

// --- Checkpoints ---

void Checkpointer::save_if_due() {
  const base::MonotonicTime now = parts_.system.clock.now();
  const CheckpointSchedule::Due due =
      schedule_.due(now, {parts_.applied().value(), parts_.database.saved_index().value(),
                          wal_bytes_, requested_, disk_.tight()});
  current_at_ = schedule_.stale_since().value_or(now);
  if (due != CheckpointSchedule::Due::kNothing)
    (void)save(due == CheckpointSchedule::Due::kSaveAndRecord);
}

IoError Checkpointer::save(bool record) {
  const base::MonotonicTime started = parts_.system.clock.now();
  const uint64_t wal_bytes = wal_bytes_;
  const bool requested = requested_.exchange(false);
  wal::SnapshotRecord saved;
  // Writes may wait for the memory or the disk space that it frees, and under a heavy load small
  // pieces would cost more CPU time than they save in latency.
  const auto urgent = [this, requested] {
    const base::Lock lock(mutex_);
    return parts_.options.stepped || !running_ || rewriting_ || !defragmentations_.empty() ||
           requested || requested_ || disk_.tight() ||
           wal_bytes_ - saved_wal_bytes_ > kMaxPacedBytes;
  };
  IoError error = parts_.database.append(record ? &saved : nullptr, urgent);
  if (error.ok()) {
    on_saved(started, wal_bytes, record ? &saved : nullptr);
  } else if (error.code != DatabaseWriter::kCannotAppend) {
    on_failed(error);
  } else if (!rewriting_ && started >= next_rewrite_) {
    error = rewrite();
    if (!error.ok()) on_failed(error);
  }
  if (!error.ok() && requested) requested_ = true;
  return error;
}

IoError Checkpointer::rewrite() {
  const base::MonotonicTime started = parts_.system.clock.now();
  const uint64_t wal_bytes = wal_bytes_;
  wal::SnapshotRecord saved;
  rewriting_ = true;
  IoError error = parts_.database.rewrite(saved, [this] { return while_rewriting(); });
  rewriting_ = false;
  if (!is_interruption(error)) rewrite_error_ = error.text();
  if (error.ok()) {
    next_rewrite_ = next_optional_rewrite_ = {};
    on_saved(started, wal_bytes, &saved);
  } else if (!is_interruption(error)) {
    const base::MonotonicTime now = parts_.system.clock.now();
    next_rewrite_ = now + kRewriteRetryFactor * (now - started);
    next_optional_rewrite_ = std::max(next_rewrite_, now + kRewriteRetryDelay);
  }
  return error;
}

// Checkpoints do not depend on this one, so its failure does not delay them.
IoError Checkpointer::rewrite_and_log() {
  IoError error = rewrite();
  if (!error.ok()) log_failure(error);
  return error;
}

// A rewrite may take minutes, in which the log and the store still need this thread.
bool Checkpointer::while_rewriting() {
  tend_segments();
  save_if_due();
  return !stopping_;
}

void Checkpointer::on_saved(base::MonotonicTime started, uint64_t wal_bytes,
                            wal::SnapshotRecord* record) {
  schedule_.on_saved(started);
  next_reclaim_ = {};
  saved_wal_bytes_ = std::max(saved_wal_bytes_, wal_bytes);
  parts_.database.set_failing(false);
  if (record == nullptr) return;
  const base::MonotonicTime now = parts_.system.clock.now();
  schedule_.on_recorded(now, record->index.value(), wal_bytes);
  next_waste_check_ = {};
  remove_old_snapshots(record->index);
  KEELSON_LOG(parts_.system.logger, kInfo, "saved snapshot",
              {"snapshot-index", record->index.value()},
              {"snapshot-bytes", parts_.database.saved_bytes()}, {"took", now - started});
  // A member that joins has applied nothing yet, and every log begins with that record.
  if (record->index != Index()) parts_.saved(std::move(*record));
}

void Checkpointer::on_failed(const IoError& error) {
  if (is_interruption(error)) return;
  schedule_.on_failed(parts_.system.clock.now(), wal_bytes_);
  parts_.database.set_failing(true);
  log_failure(error);
}

void Checkpointer::log_failure(const IoError& error) const {
  if (is_interruption(error)) return;
  KEELSON_LOG(parts_.system.logger, kError, "failed to save a checkpoint", {"error", error.text()});
}

// The next checkpoint retries after a failure.
void Checkpointer::remove_old_snapshots(Index saved) {
  absl::Status status = remove_snap_files(parts_.system.files, parts_.directory.snapshots(),
                                          parts_.files.oldest(), parts_.options.max_snapshots);
  status.Update(parts_.directory.remove_received(saved));
  if (status.ok()) return;
  KEELSON_LOG(parts_.system.logger, kWarn, "failed to remove an old snapshot file",
              {"error", base::error_text(status)});
}

std::optional<base::MonotonicTime> Checkpointer::unsaved_since() const {
  if (parts_.applied() <= parts_.database.saved_index()) return std::nullopt;
  return current_at_.load();
}

void Checkpointer::save_at_stop(Index committed) {
  KEELSON_CHECK(thread_ == nullptr, "one checkpoint is written at a time");
  // False: `timeout` has passed, or no other thread runs that could make progress.
  auto wait = [this, waited = base::Duration::zero()](base::Duration timeout) mutable {
    if (parts_.options.stepped || waited >= timeout) return false;
    base::Lock lock(mutex_);
    lock.wait_for(wake_, kAskAgain, [] { return false; });
    waited += kAskAgain;
    return true;
  };
  while (parts_.applied() < committed && wait(kApplyTimeout)) {
  }
  committed = std::max(committed, parts_.applied());
  while (Index(schedule_.recorded()) < committed && save().code == EAGAIN && wait(kStateTimeout)) {
  }
  const Index saved = parts_.database.saved_index();
  if (saved >= committed) return;
  KEELSON_LOG(parts_.system.logger, kWarn,
              "member/snap/db lacks the latest writes; they are in the write-ahead log",
              {"snapshot-index", saved.value()}, {"commit-index", committed.value()});
}

}  // namespace keelson::native
