// Defragmentation: what a compaction makes dead is removed, then the log gives the space back.
#include <utility>

#include "api/base/seconds.h"
#include "backends/state/store/replicated_store.h"

namespace keelson::store {
namespace {

// The removal of some ten million rows takes less; a snapshot that is being made may hold it back
// for longer.
constexpr base::Duration kRemovalPatience = std::chrono::minutes(1);

}  // namespace

// Whoever compacts and defragments next finds the space free when this is answered. Removal goes on
// beside reads and writes, so the size falls without this too; etcd's file needs it.
void ReplicatedStore::defragment(base::Done<model::Error> done) {
  common_.metrics.defrag_inflight.add(1);
  base::Done<model::Error> finish = [this, begun = common_.parts.clock.now(),
                                     done = std::move(done)](model::Error error) mutable {
    common_.metrics.defrag_inflight.add(-1);
    common_.metrics.defrag_seconds.observe(base::seconds(common_.parts.clock.now() - begun));
    std::move(done)(error);
  };
  // A compaction that another process has acknowledged is seen behind a barrier. Without one there
  // is still something to do here.
  reads_.barrier([this, finish = std::move(finish)](model::Error) mutable {
    auto reclaim = [this, finish = std::move(finish)](model::Error error) mutable {
      if (error != model::Error::kNone) return std::move(finish)(error);
      common_.parts.log.reclaim(std::move(finish));
    };
    removal_.await({common_.slot.read()->compact_revision(),
                    common_.parts.clock.now() + kRemovalPatience, std::move(reclaim)});
    loop_.take_turn();
    // stop() may have answered all before this one came.
    if (common_.stopped) removal_.end_all(model::Error::kStopped);
  });
}

}  // namespace keelson::store
