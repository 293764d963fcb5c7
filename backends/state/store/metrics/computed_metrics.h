// The store's metrics that are computed for each scrape.
#pragma once

#include "api/model/cluster.h"
#include "api/model/store.h"
#include "backends/contract/log.h"
#include "backends/state/store/apply/engine_slot.h"
#include "backends/state/store/environment.h"
#include "backends/state/store/log_state.h"

namespace keelson::store {

// Each must live as long as the registry is read.
struct MetricSources {
  backends::Log& log;
  const LogState& log_state;
  const EngineSlot& slot;
  model::Store& store;
  model::Cluster& cluster;
};

// Call it once, at startup.
void register_computed_metrics(const Environment& env, const MetricSources& from);

}  // namespace keelson::store
