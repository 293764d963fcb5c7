#include "backends/state/store/apply/apply_loop.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "api/base/check.h"
#include "backends/state/engine/write_memory.h"

namespace keelson::store {

// The applier and expire() may both respond to it. The first does.
struct ApplyLoop::SharedRequest {
  explicit SharedRequest(Pending& pending)
      : started(pending.started), done(std::move(pending.done)) {}
  bool claim() { return !claimed.exchange(true); }

  const base::MonotonicTime started;
  base::Done<model::Reply> done;  // belongs to the thread that has claimed it
  std::atomic<bool> claimed{false};
};

ApplyLoop::ApplyLoop(const Environment& env, EngineSlot& slot, Applier& applier)
    : env_(env),
      slot_(slot),
      applier_(applier),
      worker_(env.threads, "apply", [this] { return step(); }) {}

absl::Status ApplyLoop::recovery_error() {
  const base::Lock lock(recovery_mutex_);
  return recovery_error_;
}

absl::Status ApplyLoop::start() {
  {
    const base::Lock lock(recovery_mutex_);
    KEELSON_CHECK(!running_, "the loop starts once");
    // Under the same lock, because the log's threads may deliver entries until this moment.
    if (!recovery_error_.ok()) return recovery_error_;
    {
      const ApplyScope scope(slot_);
      applier_.begin();
    }
    running_ = true;
  }
  worker_.start();
  return absl::OkStatus();
}

void ApplyLoop::stop() {
  worker_.stop();
  if (!running_) return;
  // The first finishes a batch that waited for memory, and the second takes the queue.
  step();
  step();
  KEELSON_CHECK(batch_.empty(), "a stopped member does not wait for memory");
}

void ApplyLoop::enqueue(std::vector<Work>& batch) {
  if (!running_.load(std::memory_order_acquire)) [[unlikely]] {
    const base::Lock lock(recovery_mutex_);
    if (!running_) {
      const ApplyScope scope(slot_);
      if (recovery_error_.ok()) recovery_error_ = applier_.recover(batch);
      return batch.clear();
    }
  }
  {
    const base::Lock lock(mutex_);
    if (queue_.empty()) {
      queue_.swap(batch);
    } else {
      for (Work& work : batch) queue_.push_back(std::move(work));
    }
  }
  worker_.wake();
  batch.clear();
}

void ApplyLoop::expire(base::MonotonicTime now) {
  std::vector<base::Done<model::Reply>> late;
  {
    const base::Lock lock(mutex_);
    for (Work& work : queue_) {
      if (work.pending.done && now - work.pending.started > env_.request_timeout())
        late.push_back(std::exchange(work.pending.done, nullptr));
    }
    for (const std::shared_ptr<SharedRequest>& request : applying_) {
      if (now - request->started > env_.request_timeout() && request->claim())
        late.push_back(std::move(request->done));
    }
  }
  env_.metrics.proposals_failed.add(late.size());
  for (auto& done : late) std::move(done)(model::Reply::failed(model::Error::kTimeout));
}

// Lets expire() reach the requests of a batch, which may wait for a disk that hangs.
void ApplyLoop::share_requests() {
  std::vector<std::shared_ptr<SharedRequest>> requests;
  requests.reserve(batch_.size());
  for (Work& work : batch_) {
    if (!work.pending.done) continue;
    requests.push_back(std::make_shared<SharedRequest>(work.pending));
    work.pending.done = [request = requests.back()](model::Reply reply) {
      if (request->claim()) std::exchange(request->done, nullptr)(std::move(reply));
    };
  }
  const base::Lock lock(mutex_);
  applying_.swap(requests);
}

base::Duration ApplyLoop::step() {
  if (batch_.empty()) {
    if (!take_batch()) return base::Worker::kWhenWoken;
    share_requests();
  }
  base::Duration idle{0};
  {
    const ApplyScope scope(slot_);
    idle = apply_batch();
  }
  if (batch_.empty()) release_lock();
  return idle;
}

// Acquires the apply lock, and moves the queue to batch_. False if the log's thread has the lock.
bool ApplyLoop::take_batch() {
  const base::Lock lock(mutex_);
  if (holder_ == Holder::kLogThread || holder_ == Holder::kLogThreadBeforeWorker) {
    holder_ = Holder::kLogThreadBeforeWorker;
    return false;
  }
  holder_ = Holder::kWorker;
  batch_.swap(queue_);
  return true;
}

void ApplyLoop::release_lock() {
  const base::Lock lock(mutex_);
  KEELSON_CHECK(holder_ == Holder::kWorker, "the worker keeps the lock for its whole batch");
  holder_ = Holder::kNobody;
  // Work that arrived while the batch waited has had its wake-up already.
  if (!queue_.empty()) worker_.wake();
}

// Leaves in batch_ what has to wait for memory, and returns when the next step is due.
base::Duration ApplyLoop::apply_batch() {
  // Evicting takes rounds, and so does noticing a checkpoint or a reader that has finished.
  constexpr base::Duration kMemoryPollInterval = std::chrono::milliseconds(2);
  const auto copies = [](const Work& work) { return engine::copies_values(work.pending.command); };
  auto rest = batch_.begin();
  while (rest != batch_.end()) {
    if (applier_.needs_memory()) {
      batch_.erase(batch_.begin(), rest);
      return std::min(applier_.wait_for_memory(), kMemoryPollInterval);
    }
    // The size of a batch bounds what it adds to the cache, unless its entries copy stored values.
    const auto last = std::find_if(rest, batch_.end(), copies);
    if (last == batch_.end()) break;
    std::vector<Work> part(std::make_move_iterator(rest), std::make_move_iterator(last + 1));
    rest = last + 1;
    applier_.run_round(part);
  }
  batch_.erase(batch_.begin(), rest);
  const base::Duration idle = applier_.run_round(batch_);
  batch_.clear();
  return idle;
}

}  // namespace keelson::store
