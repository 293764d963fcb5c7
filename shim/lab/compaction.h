// Compacts a store in the way of another kube-apiserver. Thread-safe and non-blocking.
#pragma once

#include "api/base/done.h"
#include "api/model/store.h"

namespace keelson::lab {

// Compacts every revision that is published now. It first writes kCompactRevisionKey, which tells
// kube-apiserver to compact its watch cache too. That write is also the newer revision without
// which the current one could not be compacted away. `done` runs on a thread of the store.
void compact_all_history(model::Store& store, base::Done<model::Error> done);

}  // namespace keelson::lab
