// The events of a live revision, with those evicted previous versions loaded that a watcher wants.
#pragma once

#include <vector>

#include "api/model/event.h"
#include "api/model/store.h"
#include "shim/watch/group.h"

namespace keelson::watch {

// It loads only what needs no wait for the disk, and a bounded amount. Watchers that want one of
// the others must read the revision from the history. `revision` outlives it.
class LoadedRevision {
 public:
  LoadedRevision(const model::RevisionEvents& revision, GroupTable& groups,
                 model::StoreHistory& store);
  LoadedRevision(const LoadedRevision&) = delete;
  LoadedRevision& operator=(const LoadedRevision&) = delete;

  const model::RevisionEvents& events() const { return events_; }

 private:
  std::vector<model::Event> copy_;
  model::RevisionEvents events_;
};

}  // namespace keelson::watch
