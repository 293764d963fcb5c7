#include "backends/state/engine/compaction_queue.h"

#include <algorithm>

namespace keelson::engine {
namespace {

constexpr size_t kStoredHashes = 10;  // as many as etcd keeps

bool waits_for_hash(const Compaction& compaction) {
  return compaction.published && !compaction.hashed;
}

}  // namespace

void CompactionQueue::add(const Compaction& compaction) {
  base::Lock lock(mutex_);
  compactions_.push_back(compaction);
  unpublished_ = true;
}

void CompactionQueue::publish(uint64_t epoch) {
  if (!unpublished_.load(std::memory_order_relaxed)) return;
  base::Lock lock(mutex_);
  for (Compaction& compaction : compactions_) {
    if (compaction.published) continue;
    compaction.published = true;
    compaction.epoch = epoch;
  }
  unpublished_ = false;
}

void CompactionQueue::go_on(const Compaction& first) {
  base::Lock lock(mutex_);
  compactions_.front() = first;
}

void CompactionQueue::end_first() {
  base::Lock lock(mutex_);
  compactions_.pop_front();
}

std::optional<Compaction> CompactionQueue::due() const {
  base::Lock lock(mutex_);
  if (compactions_.empty()) return std::nullopt;
  const Compaction& first = compactions_.front();
  return first.published && first.hashed ? std::optional(first) : std::nullopt;
}

std::optional<Compaction> CompactionQueue::to_hash() const {
  base::Lock lock(mutex_);
  auto found = std::find_if(compactions_.begin(), compactions_.end(), waits_for_hash);
  return found != compactions_.end() ? std::optional(*found) : std::nullopt;
}

std::optional<Compaction> CompactionQueue::to_hash(Revision revision) const {
  base::Lock lock(mutex_);
  auto found = std::find_if(compactions_.rbegin(), compactions_.rend(), [&](const Compaction& c) {
    return c.revision == revision && waits_for_hash(c);
  });
  return found != compactions_.rend() ? std::optional(*found) : std::nullopt;
}

void CompactionQueue::hashed(const StoredHash& hash) {
  base::Lock lock(mutex_);
  for (Compaction& compaction : compactions_) {
    if (compaction.revision == hash.revision) compaction.hashed = true;
  }
  hashes_.push_back(hash);
  if (hashes_.size() > kStoredHashes) hashes_.pop_front();
}

std::optional<StoredHash> CompactionQueue::hash_at(Revision revision) const {
  base::Lock lock(mutex_);
  for (const StoredHash& stored : hashes_) {
    if (stored.revision == revision) return stored;
  }
  return std::nullopt;
}

void CompactionQueue::forget_hashes() {
  base::Lock lock(mutex_);
  for (Compaction& compaction : compactions_) compaction.hashed = true;
  hashes_.clear();
}

}  // namespace keelson::engine
