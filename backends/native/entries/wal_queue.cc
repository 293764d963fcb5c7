#include "backends/native/entries/wal_queue.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "api/base/check.h"
#include "api/base/injected_bug.h"

namespace keelson::native {

namespace {
// Beyond this, the oldest responses are dropped, which Raft tolerates. A disk may never return.
constexpr size_t kMaxWaitingResponses = 1024;

// Only the mark of a synced output has a commit index.
void merge_mark(std::optional<core::SaveMark>& earlier, core::SaveMark later) {
  if (earlier) later.commit = std::max(later.commit, earlier->commit);
  earlier = later;
}
}  // namespace

// --- The log thread ---

void WalQueue::set_blocking(bool blocking) {
  if (blocking == blocking_) return;
  while (parts_.options.stepped && step()) {
  }
  base::Lock lock(mutex_);
  while (busy_since_) lock.wait(idle_);
  blocking_ = blocking || stopping_;
  lock.unlock();
  if (!blocking_ && thread_ == nullptr && !parts_.options.stepped)
    thread_ = parts_.system.threads.start("wal", [this] { serve(); });
}

void WalQueue::stop() {
  set_blocking(true);
  {
    const base::Lock lock(mutex_);
    stopping_ = true;
  }
  work_due_.notify_one();
  thread_.reset();
}

bool WalQueue::claim(int64_t space) {
  if (queued_ + space > limit_) return false;
  claimed_ = space;
  if (wanted_ <= space) wanted_.reset();
  return true;
}

node::Space WalQueue::reserve(size_t entries, uint64_t bytes) {
  const int64_t space = WalStorage::space_for(entries, bytes);
  base::Lock lock(mutex_);
  if (claim(space)) return node::Space::kEnough;
  wanted_ = std::max(wanted_.value_or(0), space);
  lock.unlock();
  submit();
  lock.lock();
  if (claim(space)) return node::Space::kEnough;
  return refused_ ? node::Space::kFull : node::Space::kNotYet;
}

void WalQueue::save(node::Save save) {
  KEELSON_CHECK(save.sync || save.entries.empty(), "entries are synced");
  const int64_t space = WalStorage::space_for(save.entries.size(), core::data_bytes(save.entries));
  parts_.disk.add_queued(space);
  if (!save.sync &&
      KEELSON_INJECTED(parts_.options.injected_bug == core::InjectedBug::kResponsesOvertakeSaves))
    send(std::exchange(save.messages, {}));
  base::Lock lock(mutex_);
  state_deferred_ |= std::exchange(state_, save.state) != save.state;
  queued_ += space;
  claimed_ = 0;
  if (!save.sync && save.messages.empty()) return;
  if (!save.sync && !next_.mark && !syncing_) {
    merge_mark(saved_, save.mark);
    lock.unlock();
    return send(std::move(save.messages));
  }
  if (space > 0) wanted_.reset();  // the node asks again for what still waits
  if (next_.entries.empty()) next_.entries.swap(save.entries);
  std::ranges::move(save.entries, std::back_inserter(next_.entries));
  next_.space += space;
  next_.sync |= save.sync;
  merge_mark(next_.mark, save.mark);
  for (core::Message& message : save.messages) {
    if (next_.messages.size() == kMaxWaitingResponses) next_.messages.erase(next_.messages.begin());
    core::append_or_merge(next_.messages, std::move(message));
  }
  lock.unlock();
  submit();
}

std::optional<core::SaveMark> WalQueue::take_saved() {
  const base::Lock lock(mutex_);
  wake_when_saved_ = false;
  return std::exchange(saved_, std::nullopt);
}

void WalQueue::wake_when_saved() {
  base::Lock lock(mutex_);
  wake_when_saved_ = true;
  if (!saved_) return;
  lock.unlock();
  wake_node();
}

void WalQueue::flush_hard_state(bool now) {
  const base::MonotonicTime time = parts_.system.clock.now();
  if (!now && time - state_flushed_at_ < parts_.options.heartbeat) return;
  {
    const base::Lock lock(mutex_);
    if (!state_deferred_) return;
    next_.write_state = true;
  }
  state_flushed_at_ = time;
  submit();
}

absl::Status WalQueue::restart_after(const wal::SnapshotRecord& record,
                                     const core::HardState& state) {
  set_blocking(true);
  {
    const base::Lock lock(mutex_);
    state_ = state;
  }
  return parts_.storage.restart_after(record, state);
}

void WalQueue::run(node::Task job) {
  {
    const base::Lock lock(mutex_);
    next_.jobs.push_back(std::move(job));
  }
  submit();
}

std::optional<base::MonotonicTime> WalQueue::busy_since() const {
  const base::Lock lock(mutex_);
  return busy_since_;
}

void WalQueue::submit() {
  {
    const base::Lock lock(mutex_);
    due_ = true;
    if (busy_since_) return;
    busy_since_ = parts_.system.clock.now();
  }
  if (!blocking_) return work_due_.notify_one();
  if (begin_round()) finish_round();
}

// --- Rounds ---

void WalQueue::serve() {
  for (;;) {
    {
      base::Lock lock(mutex_);
      while (!stopping_ && (!due_ || blocking_)) lock.wait(work_due_);
      if (stopping_) return;
    }
    if (begin_round()) finish_round();
  }
}

bool WalQueue::step() {
  KEELSON_CHECK(parts_.options.stepped, "step() takes the place of the thread");
  if (!current_) return begin_round();
  finish_round();
  return true;
}

// Less than a segment, so that the next one can take over the reservation.
int64_t WalQueue::wanted_limit() const {
  const uint64_t usual =
      std::min(parts_.options.kept_bytes, parts_.storage.files().segment_bytes() / 4 * 3);
  return std::max({queued_ + claimed_, wanted_.value_or(0), static_cast<int64_t>(usual)});
}

bool WalQueue::begin_round() {
  base::Lock lock(mutex_);
  if (!std::exchange(due_, false)) return false;
  Round& round = current_.emplace(std::exchange(next_, {}));
  const core::HardState state = state_;
  syncing_ = round.mark.has_value();
  limit_ = std::min(limit_, blocking_ ? queued_ + claimed_ : wanted_limit());
  const int64_t promised = std::max(limit_, queued_ + claimed_) - round.space;
  const bool writes = round.sync || (round.write_state && parts_.storage.room() >= promised);
  if (writes) state_deferred_ = false;
  lock.unlock();
  parts_.storage.files().keep_room(static_cast<uint64_t>(promised));
  if (writes) (void)parts_.storage.write(round.entries, state);
  return true;
}

void WalQueue::finish_round() {
  if (current_->sync && !KEELSON_INJECTED(parts_.options.acknowledge_before_sync))
    (void)parts_.storage.sync();
  if (!failed()) report_round();
  for (node::Task& job : current_->jobs) std::move(job)();
  const bool node_waits = update_limit();
  parts_.on_written();
  parts_.disk.add_queued(-current_->space);
  current_.reset();
  if (node_waits || failed()) wake_node();
  const base::Lock lock(mutex_);
  busy_since_ = due_ ? std::optional(parts_.system.clock.now()) : std::nullopt;
  if (!due_) idle_.notify_one();
}

void WalQueue::report_round() {
  base::Lock lock(mutex_);
  queued_ -= current_->space;
  limit_ -= current_->space;
  syncing_ = false;
  if (!current_->mark) return;
  merge_mark(saved_, *current_->mark);
  const bool wake = std::exchange(wake_when_saved_, false);
  lock.unlock();
  send(std::move(current_->messages));
  if (wake) wake_node();
}

// Returns whether the node waits for that.
bool WalQueue::update_limit() {
  base::Lock lock(mutex_);
  const std::optional<int64_t> wanted = wanted_;
  lock.unlock();
  wal::Wal& files = parts_.storage.files();
  // A stall near the end of a segment needs room too. A failure shows when the room is wanted.
  if (!blocking_ && !parts_.disk.tight() && files.room() < files.segment_bytes() / 4)
    (void)files.reserve(files.segment_bytes() / 2);
  const bool fits = !wanted || parts_.storage.make_room(static_cast<uint64_t>(*wanted)).ok();
  lock.lock();
  if (!fits) {
    refused_ = wanted;
    wanted_.reset();
  } else if (wanted || refused_ <= parts_.storage.room()) {
    refused_.reset();
  }
  limit_ = std::min(parts_.storage.room(), wanted_limit());
  return wanted || wanted_;
}

void WalQueue::send(std::vector<core::Message> messages) const {
  if (parts_.network != nullptr && !messages.empty()) parts_.network->send(std::move(messages));
}

void WalQueue::wake_node() const {
  if (!blocking_) parts_.inbox.run([] {});
}

}  // namespace keelson::native
