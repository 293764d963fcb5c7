// The one place where backends differ: the choice of the Log.
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "backends/contract/log.h"
#include "backends/native/options.h"
#include "backends/storage/crypt/keys/key_manager.h"
#include "shim/main/startup.h"

namespace keelson::main {

// How a native log reaches the other members. Empty on the other backends.
struct PeerHooks {
  native::Connect connect;
  native::CheckForce check_force;
};

// `key_manager` outlives the log, as does everything that `peers` refers to. Blocks while a
// member joins an existing cluster.
absl::StatusOr<std::unique_ptr<backends::Log>> make_log(const Startup& startup,
                                                        const Runtime& runtime,
                                                        crypt::KeyManager& key_manager,
                                                        PeerHooks peers);

}  // namespace keelson::main
