#include "backends/state/store/apply/apply_loop.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace keelson::store {

absl::Status ApplyLoop::recovery_error() {
  base::Lock lock(recovery_mutex_);
  return recovery_error_;
}

void ApplyLoop::start() {
  {
    base::Lock lock(recovery_mutex_);
    const HasTurn recovery_is_over;
    applier_.begin();
    running_ = true;
  }
  if (!common_.options.stepped) {
    thread_ = common_.parts.threads.start("apply", [this] { run(); });
  }
}

void ApplyLoop::stop() {
  {
    base::Lock lock(queue_mutex_);
    stopping_ = true;
    queue_wake_.notify_one();
  }
  thread_.reset();
}

void ApplyLoop::enqueue(std::vector<Work>& work) {
  if (!running_.load(std::memory_order_acquire)) [[unlikely]] {
    base::Lock lock(recovery_mutex_);
    if (!running_) {
      const HasTurn nobody_else_runs;
      if (recovery_error_.ok()) recovery_error_ = applier_.recover(work);
      return;
    }
  }
  bool wake = false;
  {
    base::Lock lock(queue_mutex_);
    if (queue_.empty()) {
      queue_.swap(work);
    } else {
      for (Work& each : work) queue_.push_back(std::move(each));
    }
    wake = std::exchange(sleeping_, false);
  }
  if (wake) queue_wake_.notify_one();
  work.clear();
}

void ApplyLoop::wake() {
  base::Lock lock(queue_mutex_);
  sleeping_ = false;
  queue_wake_.notify_one();
}

void ApplyLoop::take_turn() {
  std::vector<Work> turn(1);
  turn.front().kind = Work::Kind::kTurn;
  enqueue(turn);
}

// Gives the turn back, waits for work, no longer than `rest`, and takes the turn again. False when
// the store stops.
bool ApplyLoop::take_work(std::vector<Work>& batch, base::Duration rest) {
  batch.clear();
  base::Lock lock(queue_mutex_);
  applying_ = false;
  if (queue_.empty() && !stopping_ && rest > base::Duration(0)) {
    sleeping_ = true;
    lock.wait_for(queue_wake_, rest, [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(queue_mutex_) {
      return !queue_.empty() || stopping_ || !sleeping_;
    });
    sleeping_ = false;
  }
  turn_wanted_ = true;
  while (applying_) lock.wait(queue_wake_);
  turn_wanted_ = false;
  applying_ = true;
  batch.swap(queue_);
  return !batch.empty() || !stopping_;
}

// Does everything but apply entries until there is memory for them.
void ApplyLoop::wait_for_memory() {
  constexpr base::Duration kPollInterval = std::chrono::milliseconds(2);
  std::vector<Work> none;
  while (applier_.holds_entries()) {
    const base::Duration rest = std::min(applier_.move(none), kPollInterval);
    base::Lock lock(queue_mutex_);
    lock.wait_for(queue_wake_, rest, [] { return false; });
  }
}

void ApplyLoop::run() {
  std::vector<Work> batch;
  base::Duration rest{0};
  while (take_work(batch, rest)) {
    const HasTurn taken;
    if (!batch.empty()) wait_for_memory();
    rest = applier_.move(batch);
  }
}

base::Duration ApplyLoop::step() {
  std::vector<Work> batch;
  take_work(batch, base::Duration(0));
  const HasTurn taken;
  const base::Duration rest = applier_.move(batch);
  base::Lock lock(queue_mutex_);
  applying_ = false;
  return queue_.empty() ? rest : base::Duration(0);
}

}  // namespace keelson::store
