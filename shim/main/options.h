// From the configuration's words to what the modules take.
#pragma once

#include <cstdint>
#include <string>

#include "backends/native/native_log.h"
#include "backends/store/make_store.h"
#include "shim/config/config.h"
#include "shim/main/serve.h"
#include "shim/os/logger.h"
#include "shim/os/process.h"

namespace keelson::main {

os::LogOptions log_options(const config::LogConfig& config);

// "" or why the server cannot start as configured: addresses without certificates, ports that are
// none, a memory limit beyond what there is.
// `initialized`: the data folder holds a member already, whose ids no flag changes any more.
std::string serve_options(const config::Config& config, bool initialized,
                          const os::MemoryBound& memory, ServeOptions& out);

// Bounds the connections of all listeners so that descriptors are left for the log, whose files
// must open when they are due; etcd keeps as many. `descriptors` is the limit of the process.
void bound_connections(uint64_t descriptors, ServeOptions& out);

cluster::Options cluster_options(const ServeOptions& options);

// Sets the options of compaction and of the proposal queue. `random` supplies the jitter.
void tune_store(const ServeOptions& options, base::Random& random, store::StoreOptions& out);

// The process ends when the native log can write no more.
native::NativeOptions native_options(const ServeOptions& options);

}  // namespace keelson::main
