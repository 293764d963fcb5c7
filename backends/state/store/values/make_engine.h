// Creates an empty engine with the store's options.
#pragma once

#include <memory>

#include "backends/contract/log.h"
#include "backends/state/engine/engine.h"
#include "backends/state/store/make_store.h"
#include "backends/state/store/values/unreadable_values.h"

namespace keelson::store {

// For the state that `log` delivers next, so call it before the log starts or within on_install().
// `unreadable` must outlive every read of the engine.
std::shared_ptr<engine::Engine> make_engine(const StoreOptions& options, backends::Log& log,
                                            UnreadableValues& unreadable);

}  // namespace keelson::store
