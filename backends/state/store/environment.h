// The options and process services that every component of the store gets.
#pragma once

#include <utility>

#include "api/base/clock.h"
#include "api/base/executor.h"
#include "api/base/log.h"
#include "api/base/metrics.h"
#include "api/base/request_timeout.h"
#include "api/base/threads.h"
#include "backends/state/store/make_store.h"
#include "backends/state/store/metrics/store_metrics.h"

namespace keelson::store {

// Thread-safe. It holds no state of the store: a component that needs some names its owner in its
// own Dependencies. Everything that either struct refers to must outlive the component.
struct Environment {
  const StoreOptions& options;
  base::Clock& clock;
  base::Threads& threads;
  base::Logger& logger;
  base::Registry& registry;
  StoreMetrics& metrics;

  base::Duration request_timeout() const { return base::request_timeout(options.election_timeout); }
  base::Executor make_executor(base::Executor::Options executor) const {
    return {threads, clock, std::move(executor)};
  }
};

}  // namespace keelson::store
