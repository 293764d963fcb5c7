// The options of the modules, from the flags. network_options.h has those of listeners and peers.
#pragma once

#include "backends/native/options.h"
#include "backends/state/store/make_store.h"
#include "shim/main/startup.h"
#include "shim/os/logger.h"
#include "shim/scheduler/scheduler.h"
#include "shim/watch/hub.h"

namespace keelson::main {

os::LogOptions log_options(const config::LogConfig& config);

// Without the callbacks into other modules. `random` supplies the hash key and compaction's jitter.
store::StoreOptions store_options(const Startup& startup, base::Random& random);

// The process ends when the native log can write no more.
native::NativeOptions native_options(const Startup& startup);

scheduler::Scheduler::Options scheduler_options(const Startup& startup);
watch::HubOptions hub_options(const Startup& startup);

}  // namespace keelson::main
