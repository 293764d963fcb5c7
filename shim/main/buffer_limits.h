// Scales the buffers of every subsystem to the memory limit.
//
// By default the data may fill 70 % of a container, and the buffers must fit into the rest. Each
// function lowers the defaults in `out` and never raises them; without a memory limit it changes
// nothing. docs/decisions/0019-memory-budget.md has the table. Thread-safe.
#pragma once

#include <memory>

#include "backends/native/options.h"
#include "backends/state/store/make_store.h"
#include "backends/transfer/backup/server/context.h"
#include "shim/main/startup.h"
#include "shim/transport/server.h"
#include "shim/watch/fanout.h"

namespace keelson::main {

void limit_buffers(const Startup& startup, native::NativeOptions& out);
void limit_buffers(const Startup& startup, store::StoreOptions& out);
void limit_buffers(const Startup& startup, watch::HubOptions& out);
// For the client server only: a peer may send larger messages than this member's clients.
void limit_buffers(const Startup& startup, backup::Options& out);
void limit_buffers(const Startup& startup, transport::ServerOptions& out);

// Of what the buffers leave; null without a memory limit.
std::shared_ptr<base::MemoryBudget> make_memory_budget(const Startup& startup);

}  // namespace keelson::main
