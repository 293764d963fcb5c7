// Compactions from their command until their rows are removed, and the hashes that they leave.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <optional>

#include "api/base/ids.h"
#include "api/base/mutex.h"
#include "backends/state/engine/revision_log.h"

namespace keelson::engine {

struct Compaction {
  Revision revision = 0;
  Revision previous = -1;  // the compacted revision before it
  Revision scan_from = 0;  // no row below it is superseded or a tombstone
  uint64_t epoch = 0;      // readers pinned before this epoch may still read below `revision`
  bool published = false;
  bool hashed = false;  // or not to be hashed
  enum class Phase : uint8_t { kStart, kRemove, kMerge } phase = Phase::kStart;
  LogPosition at;  // removal goes on here; later, merging does
};

struct StoredHash {
  Revision revision = 0;
  Revision compact_revision = -1;
  uint32_t hash = 0;
};

// Oldest first. Thread-safe; [writer] (see engine.h) is the one thread that adds and ends.
class CompactionQueue {
 public:
  // --- [writer] ---

  void add(const Compaction& compaction);
  // Readers refuse what the new ones refuse, from this epoch on.
  void publish(uint64_t epoch);
  // The first one as it has got on by now, or ended.
  void go_on(const Compaction& first);
  void end_first();

  // --- any thread ---

  // The first one, if its rows are to be removed now: it is published and hashed.
  std::optional<Compaction> due() const;
  // The first one that is published and waits for its hash.
  std::optional<Compaction> to_hash() const;
  // Likewise, the one at this revision.
  std::optional<Compaction> to_hash(Revision revision) const;
  void hashed(const StoredHash& hash);
  std::optional<StoredHash> hash_at(Revision revision) const;  // of the last few
  void forget_hashes();                                        // none is waited for either

 private:
  mutable base::Mutex mutex_;
  std::deque<Compaction> compactions_ ABSL_GUARDED_BY(mutex_);
  std::deque<StoredHash> hashes_ ABSL_GUARDED_BY(mutex_);
  std::atomic<bool> unpublished_{false};
};

}  // namespace keelson::engine
