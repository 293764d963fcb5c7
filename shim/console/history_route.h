// The route of the History page: the list of `keelson history`, without values.
#pragma once

#include <memory>

#include "api/base/mutex.h"
#include "backends/transfer/objects/object_store.h"
#include "shim/console/reports.h"

namespace keelson::console {

// Thread-safe.
class HistoryRoute {
 public:
  // The newest changes of ?namespace, ?resource, ?name and ?prefix, newest first; with ?all, also
  // those that are left out by default. They are from the last ?hours of the backup if there is
  // one, and else from this member's history. May take minutes, and serves one call at a time.
  JsonOrError read(const RouteCall& call);
  // Makes a call that reads the backup fail soon, and all later ones.
  void stop();

 private:
  absl::StatusOr<objects::ObjectStore*> destination(const Sources& sources);

  base::Mutex reading_;
  base::Mutex mutex_;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  // Not that of the backups, which must go on when this one is cancelled.
  std::unique_ptr<objects::ObjectStore> destination_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::console
