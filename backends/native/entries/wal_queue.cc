#include "backends/native/entries/wal_queue.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"
#include "api/base/injected_bug.h"

namespace keelson::native {

WalQueue::WalQueue(WalQueueParts parts)
    : parts_(std::move(parts)),
      rounds_(parts_.disk.queued()),
      worker_(parts_.system.threads, "wal", [this] { return step_on_worker(); }) {}

// --- Where the rounds run ---

void WalQueue::set_inline(bool wanted) {
  if (place_ == Place::kInlineForGood || wanted == runs_inline()) return;
  if (wanted) {
    place_ = Place::kInline;  // first, so that the worker begins no further step
    finish_rounds();
    return;
  }
  KEELSON_CHECK(!busy_since(), "an inline call leaves no work behind");
  place_ = Place::kWorker;
  if (!worker_.running()) worker_.start();
}

void WalQueue::stop() {
  set_inline(true);
  place_ = Place::kInlineForGood;
  worker_.stop();
}

void WalQueue::start_due_round() {
  if (runs_inline()) return finish_rounds();
  worker_.wake();
}

// It takes over a round that the worker has begun.
void WalQueue::finish_rounds() {
  KEELSON_CHECK(runs_inline(), "the log thread waits for the disk only if it has chosen to");
  const base::Lock io(io_mutex_);
  while (step()) {
  }
}

base::Duration WalQueue::step_on_worker() {
  const base::Lock io(io_mutex_);
  if (runs_inline()) return base::Worker::kWhenWoken;
  return step() ? base::Worker::kAtOnce : base::Worker::kWhenWoken;
}

// --- The node's calls ---

node::Space WalQueue::reserve(size_t entries, uint64_t bytes) {
  const int64_t space = WalStorage::space_for(entries, bytes);
  base::Lock lock(mutex_);
  if (rounds_.claim(space)) return node::Space::kEnough;
  rounds_.want_room(space, now());
  lock.unlock();
  start_due_round();
  lock.lock();
  if (rounds_.claim(space)) return node::Space::kEnough;
  return rounds_.disk_refused() ? node::Space::kFull : node::Space::kNotYet;
}

void WalQueue::save(node::Save save) {
  const int64_t space = WalStorage::space_for(save.entries.size(), core::data_bytes(save.entries));
  if (KEELSON_INJECTED(parts_.options.injected_bug == core::InjectedBug::kResponsesOvertakeSaves)) {
    if (!save.sync) send(std::exchange(save.messages, {}));
  }
  base::Lock lock(mutex_);
  std::vector<core::Message> unhindered = rounds_.add_save(std::move(save), space, now());
  const bool is_due = rounds_.is_due();
  lock.unlock();
  send(std::move(unhindered));
  if (is_due) start_due_round();
}

std::optional<core::SaveMark> WalQueue::take_saved() {
  const base::Lock lock(mutex_);
  return rounds_.take_saved();
}

void WalQueue::wake_when_saved() {
  base::Lock lock(mutex_);
  const bool is_saved = rounds_.wake_when_saved();
  lock.unlock();
  if (is_saved) wake_node();
}

absl::Status WalQueue::failure() const {
  // The status itself is thread-safe only once the flag says that it is final.
  return parts_.storage.failed() ? parts_.storage.failure() : absl::OkStatus();
}

void WalQueue::flush_hard_state() {
  const base::MonotonicTime time = now();
  base::Lock lock(mutex_);
  if (!rounds_.flush_state(time)) return;
  lock.unlock();
  state_flushed_at_ = time;
  start_due_round();
}

void WalQueue::flush_hard_state_if_due() {
  if (now() - state_flushed_at_ >= parts_.options.heartbeat) flush_hard_state();
}

absl::Status WalQueue::restart_after(const wal::SnapshotRecord& record,
                                     const core::HardState& state) {
  set_inline(true);
  {
    const base::Lock lock(mutex_);
    rounds_.replace_state(state);
  }
  return parts_.storage.restart_after(record, state);
}

void WalQueue::run(node::Task job) {
  {
    const base::Lock lock(mutex_);
    rounds_.add_job(std::move(job), now());
  }
  start_due_round();
}

std::optional<base::MonotonicTime> WalQueue::busy_since() const {
  const base::Lock lock(mutex_);
  return rounds_.busy_since();
}

// --- A round ---

// Returns false if there was nothing to do.
bool WalQueue::step() {
  base::Lock lock(mutex_);
  const WalRounds::Phase phase = rounds_.phase();
  lock.unlock();
  if (phase == WalRounds::Phase::kIdle) return write();
  KEELSON_CHECK(phase == WalRounds::Phase::kWriting, "steps end before a write or after it");
  sync();
  finish();
  return true;
}

// The storage reports its own failures, and then refuses all later writes.
bool WalQueue::write() {
  WalRounds::Room offered = room();
  // Inline, no entries arrive during the round, so no room has to be kept for them.
  if (runs_inline()) offered.usual = 0;
  base::Lock lock(mutex_);
  if (!rounds_.is_due()) return false;
  WalRounds::Write order = rounds_.begin(offered);
  lock.unlock();
  KEELSON_CHECK(order.room_to_keep >= 0, "the entries of a round count against the limit");
  parts_.storage.files().keep_room(static_cast<uint64_t>(order.room_to_keep));
  if (order.state) (void)parts_.storage.write(order.entries, *order.state);
  return true;
}

void WalQueue::sync() {
  base::Lock lock(mutex_);
  const bool needs_sync = rounds_.written();
  lock.unlock();
  if (needs_sync && !KEELSON_INJECTED(parts_.options.acknowledge_before_sync))
    (void)parts_.storage.sync();
  lock.lock();
  WalRounds::Released released = rounds_.synced(parts_.storage.failed());
  lock.unlock();
  send(std::move(released.messages));
  if (released.wake_node) wake_node();
  for (node::Task& job : released.jobs) std::move(job)();
  parts_.on_written();
}

void WalQueue::finish() {
  base::Lock lock(mutex_);
  const std::optional<int64_t> wanted = rounds_.wanted_room();
  lock.unlock();
  allocate_ahead();
  std::optional<WalRounds::Allocation> allocation;
  if (wanted) allocation = {*wanted, parts_.storage.make_room(static_cast<uint64_t>(*wanted)).ok()};
  const WalRounds::Room offered = room();
  lock.lock();
  const bool node_waits = rounds_.finish(offered, allocation, now());
  lock.unlock();
  if (node_waits || parts_.storage.failed()) wake_node();
}

// A stall near the end of a segment needs room too. A failure shows when the room is wanted.
void WalQueue::allocate_ahead() {
  if (runs_inline() || parts_.disk.level() >= DiskLevel::kTight) return;
  wal::Wal& files = parts_.storage.files();
  if (files.room() < files.segment_bytes() / 4) (void)files.reserve(files.segment_bytes() / 2);
}

WalRounds::Room WalQueue::room() const {
  // Less than a segment, so that the next one can take over the reservation.
  const uint64_t usual =
      std::min(parts_.options.kept_bytes, parts_.storage.files().segment_bytes() / 4 * 3);
  return {.allocated = parts_.storage.room(), .usual = static_cast<int64_t>(usual)};
}

void WalQueue::send(std::vector<core::Message> messages) const {
  if (parts_.network != nullptr && !messages.empty()) parts_.network->send(std::move(messages));
}

// Inline, the node looks at the result when the call returns.
void WalQueue::wake_node() const {
  if (!runs_inline()) parts_.inbox.wake();
}

}  // namespace keelson::native
