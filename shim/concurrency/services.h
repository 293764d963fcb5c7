// etcd's Lock and Election services (docs/formats/client_api.md). All their state is in ordinary
// keys, so they work across members, and together with etcd members and client-side locks.
#pragma once

#include <memory>

#include "api/base/threads.h"
#include "shim/rpc/context.h"
#include "shim/transport/service.h"
#include "shim/watch/hub.h"

namespace keelson::concurrency {

struct Environment;

// Used by the main thread. Must outlive the servers that use the table.
class Services {
 public:
  // Adds the methods and starts the `locks` thread. REQUIRES: `table` has the KV and Lease methods.
  Services(transport::MethodTable& table, rpc::ServiceContext& context, watch::Hub& hub,
           base::Threads& threads);
  ~Services();  // stops

  // Removes the waiters' keys, for at most three seconds, and ends their calls and all later ones
  // with "server stopped". Call it while the store still accepts writes. Held locks stay held.
  void stop();

 private:
  const std::unique_ptr<Environment> environment_;
};

}  // namespace keelson::concurrency
