// In the place of shim/main's own choice of the log: whatever --backend says, the native log, which
// acknowledges before it syncs.
#include "shim/main/make_log.h"

#include <utility>

#include "backends/native/native_log.h"
#include "shim/main/options.h"

namespace keelson::main {

absl::StatusOr<std::unique_ptr<backends::Log>> make_log(const Startup& startup,
                                                        const Runtime& runtime,
                                                        crypt::KeyManager& key_manager, PeerHooks) {
  native::NativeOptions log_options = native_options(startup);
  log_options.acknowledge_before_sync = true;
  return std::make_unique<native::NativeLog>(
      std::move(log_options),
      native::NativeParts{runtime.files, runtime.digests, runtime.clock, runtime.threads,
                          runtime.logger, runtime.metrics, &key_manager});
}

}  // namespace keelson::main
