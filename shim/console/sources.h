// What the console reads from the rest of the server.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "api/base/backend.h"
#include "api/base/runtime.h"
#include "api/model/backup.h"
#include "api/model/cluster.h"
#include "api/model/encryption.h"
#include "api/model/store.h"
#include "backends/storage/crypt/keys/key_manager.h"
#include "backends/transfer/objects/object_store.h"
#include "shim/auth/authenticator.h"
#include "shim/diagnostics/reports.h"
#include "shim/watch/hub.h"

namespace keelson::console {

// What the History page needs to know of the server's flags.
struct UndoSettings {
  std::string storage_root;  // --encryption-prefix, from kubernetes::storage_root()
  std::string flags;         // see history::CommandContext
  // Connects to --backup-url. Thread-safe.
  std::function<absl::StatusOr<std::unique_ptr<objects::ObjectStore>>()> open_backups;
};

// The references outlive the console.
struct Sources {
  const base::Runtime& runtime;
  model::Store& store;
  model::Cluster& cluster;
  auth::Authenticator& authenticator;
  watch::Hub& hub;
  const crypt::KeyManager& key_manager;
  model::Encryption& encryption;
  model::Backups& backups;
  diagnostics::Reports& reports;
  // Whether the state is recent enough to tell if auth is enabled. Thread-safe, does not block,
  // and is not called before Console::start().
  std::function<bool()> caught_up;

  std::string name;
  base::Backend backend;
  int64_t quota_bytes = 0;         // 0: none
  int64_t memory_limit_bytes = 0;  // likewise
  UndoSettings undo = {};
  double start_time_seconds = 0;  // of the process, since the Unix epoch
};

}  // namespace keelson::console
