// What those share who act for the whole cluster while this member leads it. Blocks; for a thread
// that may do so.
#pragma once

#include "api/base/clock.h"
#include "api/base/waiter.h"
#include "api/model/cluster.h"
#include "api/model/store.h"

namespace keelson::cluster {

bool leads(model::Store& store, const model::Cluster& cluster);

// What came of the command; kTimeout if that is not known within `patience`.
model::Error propose(model::Store& store, base::Waiter& waiter, base::Duration patience,
                     model::Command command);

}  // namespace keelson::cluster
