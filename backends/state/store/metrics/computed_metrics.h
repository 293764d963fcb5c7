// The metrics that are looked up when they are asked for.
#pragma once

#include "api/model/cluster.h"
#include "api/model/store.h"
#include "backends/state/store/common.h"
#include "backends/state/store/write/proposals.h"

namespace keelson::store {

// Once, at start-up. All of them must live as long as anybody reads the registry.
void register_figures(Common& common, const Proposals& proposals, model::Store& store,
                      model::Cluster& cluster);

}  // namespace keelson::store
