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
  if (!env_.options.stepped) thread_ = env_.threads.start("apply", [this] { run(); });
  return absl::OkStatus();
}

void ApplyLoop::stop() {
  {
    const base::Lock lock(mutex_);
    stopping_ = true;
    changed_.notify_one();
  }
  thread_.reset();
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
  bool notify = false;
  {
    const base::Lock lock(mutex_);
    if (queue_.empty()) {
      queue_.swap(batch);
    } else {
      for (Work& work : batch) queue_.push_back(std::move(work));
    }
    notify = std::exchange(sleeping_, false);
  }
  if (notify) changed_.notify_one();
  batch.clear();
}

void ApplyLoop::wake() {
  const base::Lock lock(mutex_);
  round_due_ = true;
  if (std::exchange(sleeping_, false)) changed_.notify_one();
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
void ApplyLoop::share_requests(std::vector<Work>& batch) {
  std::vector<std::shared_ptr<SharedRequest>> requests;
  requests.reserve(batch.size());
  for (Work& work : batch) {
    if (!work.pending.done) continue;
    requests.push_back(std::make_shared<SharedRequest>(work.pending));
    work.pending.done = [request = requests.back()](model::Reply reply) {
      if (request->claim()) std::exchange(request->done, nullptr)(std::move(reply));
    };
  }
  const base::Lock lock(mutex_);
  applying_.swap(requests);
}

// Releases the apply lock, waits up to `timeout` for work, and acquires the lock again. False once
// the loop has stopped and the queue is empty.
bool ApplyLoop::take_batch(std::vector<Work>& batch, base::Duration timeout) {
  batch.clear();
  base::Lock lock(mutex_);
  locked_ = false;
  if (timeout > base::Duration(0)) {
    lock.wait_for(changed_, timeout, [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
      sleeping_ = queue_.empty() && !stopping_ && !round_due_;
      return !sleeping_;
    });
    sleeping_ = false;
  }
  lock_wanted_ = true;
  while (locked_) lock.wait(changed_);
  lock_wanted_ = round_due_ = false;
  locked_ = true;
  batch.swap(queue_);
  return !batch.empty() || !stopping_;
}

// Runs rounds without entries until there is memory for them.
void ApplyLoop::wait_for_memory() {
  constexpr base::Duration kPollInterval = std::chrono::milliseconds(2);
  std::vector<Work> none;
  while (applier_.needs_memory()) {
    const base::Duration pause = std::min(applier_.run_round(none), kPollInterval);
    base::Lock lock(mutex_);
    lock.wait_for(changed_, pause, [] { return false; });
  }
}

// The size of a batch bounds what it adds to the cache, unless its entries copy stored values.
base::Duration ApplyLoop::run_batch(std::vector<Work>& batch) {
  const auto copies = [](const Work& work) { return engine::copies_values(work.pending.command); };
  auto rest = batch.begin();
  for (auto last = rest; (last = std::find_if(rest, batch.end(), copies)) != batch.end();) {
    std::vector<Work> part(std::make_move_iterator(rest), std::make_move_iterator(last + 1));
    rest = last + 1;
    wait_for_memory();
    applier_.run_round(part);
  }
  batch.erase(batch.begin(), rest);
  if (!batch.empty()) wait_for_memory();
  return applier_.run_round(batch);
}

void ApplyLoop::run() {
  std::vector<Work> batch;
  base::Duration idle{0};
  while (take_batch(batch, idle)) {
    share_requests(batch);
    const ApplyScope scope(slot_);
    idle = run_batch(batch);
  }
}

base::Duration ApplyLoop::step() {
  KEELSON_CHECK(env_.options.stepped, "only a store without threads is stepped");
  std::vector<Work> batch;
  take_batch(batch, base::Duration(0));
  base::Duration idle{0};
  {
    const ApplyScope scope(slot_);
    idle = applier_.run_round(batch);
  }
  const base::Lock lock(mutex_);
  locked_ = false;
  return queue_.empty() && !round_due_ ? idle : base::Duration(0);
}

}  // namespace keelson::store
