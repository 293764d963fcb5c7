// The components of a server that backups, diagnostics and the console are built on.
#pragma once

#include <functional>

#include "api/model/encryption.h"
#include "backends/contract/log.h"
#include "backends/state/store/make_store.h"
#include "backends/storage/crypt/keys/key_manager.h"
#include "shim/auth/authenticator.h"
#include "shim/config/console_access.h"
#include "shim/main/event_sinks.h"
#include "shim/main/startup.h"
#include "shim/quota/quotas.h"
#include "shim/rpc/context.h"
#include "shim/transport/service.h"
#include "shim/watch/hub.h"

namespace keelson::main {

// Owns nothing; everything outlives the users of this struct.
struct Components {
  const Startup& startup;
  const Runtime& runtime;
  backends::Log& log;
  store::RunningStore& store;
  EventSinks& sinks;  // add() only before the store starts
  watch::Hub& hub;
  auth::Authenticator& authenticator;
  crypt::KeyManager& key_manager;
  model::Encryption& encryption;
  quota::Quotas& quotas;
  rpc::ServiceContext& context;
  transport::MethodTable& methods;  // likewise

  // /metrics needs no login, so it must not tell what auth or the client port keeps from an
  // anonymous client. The result is thread-safe.
  std::function<bool()> metrics_hide_tenants() const {
    const bool names_tenants = startup.flags().boolean("metrics-name-tenants");
    const bool admits_more = config::metrics_port_admits_more(startup.config);
    return [names_tenants, admits_more, &served = store.store()] {
      return !names_tenants && (admits_more || served.auth_required());
    };
  }
};

}  // namespace keelson::main
