// Applies small batches on the log's thread.
//
// Waking the apply thread costs more than applying one put, and on an idle store it adds to the
// put's latency. Larger batches go to the apply thread, so that the log syncs the next one
// meanwhile.
#include <algorithm>

#include "backends/state/store/apply/apply_loop.h"

namespace keelson::store {
namespace {

// Such a batch takes at most about 100 microseconds, like a sync.
constexpr size_t kMaxCommands = 16;
constexpr size_t kMaxBytes = size_t{64} << 10;
constexpr size_t kMaxOperations = 8;  // of a transaction

// A range may contain any number of keys.
bool is_small(const model::RequestOp& op) {
  if (std::holds_alternative<model::PutRequest>(op)) return true;
  if (const auto* range = std::get_if<model::RangeRequest>(&op)) return range->range_end.empty();
  const auto* removal = std::get_if<model::DeleteRangeRequest>(&op);
  return removal != nullptr && removal->range_end.empty();
}

bool is_small(const model::TxnRequest& txn) {
  if (txn.compare.size() + txn.success.size() + txn.failure.size() > kMaxOperations) return false;
  auto one_key = [](const model::Compare& compare) { return compare.range_end.empty(); };
  auto small = [](const model::RequestOp& op) { return is_small(op); };
  return std::all_of(txn.compare.begin(), txn.compare.end(), one_key) &&
         std::all_of(txn.success.begin(), txn.success.end(), small) &&
         std::all_of(txn.failure.begin(), txn.failure.end(), small);
}

bool is_small(const model::Command& command) {
  if (std::holds_alternative<model::PutRequest>(command.body)) return true;
  if (const auto* txn = std::get_if<model::TxnRequest>(&command.body)) return is_small(*txn);
  const auto* removal = std::get_if<model::DeleteRangeRequest>(&command.body);
  return removal != nullptr && removal->range_end.empty();
}

}  // namespace

bool ApplyLoop::apply_here(std::vector<Work>& batch) {
  if (batch.size() > kMaxCommands) return false;
  size_t bytes = 0;
  for (const Work& work : batch) {
    bytes += work.pending.bytes;
    if (work.kind != Work::Kind::kEntry || !is_small(work.pending.command)) return false;
  }
  if (bytes > kMaxBytes) return false;
  {
    const base::Lock lock(mutex_);
    // Queued work comes first, and the apply thread must not starve.
    if (holder_ != Holder::kNobody || !queue_.empty()) return false;
    holder_ = Holder::kLogThread;
  }
  bool applied = false, more = false;
  {
    const ApplyScope scope(slot_);
    // The log's thread must not wait, since it also sends the heartbeats.
    applied = applier_.can_apply_now(batch);
    if (applied) more = applier_.apply_now(batch);
  }
  bool worker_waits = false;
  {
    const base::Lock lock(mutex_);
    worker_waits = holder_ == Holder::kLogThreadBeforeWorker;
    holder_ = worker_waits ? Holder::kWorker : Holder::kNobody;
  }
  if (more || worker_waits) worker_.wake();
  if (applied) batch.clear();
  return applied;
}

}  // namespace keelson::store
