// The events of a live revision, with those evicted previous versions loaded that a watcher wants.
#pragma once

#include <vector>

#include "api/model/event.h"
#include "api/model/store.h"
#include "shim/watch/group.h"

namespace keelson::watch {

// On the hub's thread, which waits for the disk. `revision` outlives it.
class LoadedRevision {
 public:
  LoadedRevision(const model::RevisionEvents& revision, GroupTable& groups, model::Store& store);
  LoadedRevision(const LoadedRevision&) = delete;
  LoadedRevision& operator=(const LoadedRevision&) = delete;

  // If false, the revision must be read from the history instead. That waits for a snapshot, omits
  // what is compacted, checks the memory limit and reports what is corrupt.
  bool complete() const { return complete_; }
  const model::RevisionEvents& events() const { return events_; }

 private:
  std::vector<model::Event> copy_;
  model::RevisionEvents events_;
  bool complete_ = true;
};

}  // namespace keelson::watch
