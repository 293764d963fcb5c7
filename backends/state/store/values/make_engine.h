// Turns the store's memory limits into those of the engine's value cache.
#pragma once

#include <memory>

#include "backends/state/engine/engine_options.h"
#include "backends/state/store/make_store.h"
#include "backends/state/store/values/unreadable_values.h"

namespace keelson::store {

// `values` may be null. `unreadable` must outlive every read of the engine.
engine::CacheOptions cache_options(const StoreOptions& options,
                                   std::shared_ptr<backends::ValueStore> values,
                                   UnreadableValues& unreadable);

}  // namespace keelson::store
