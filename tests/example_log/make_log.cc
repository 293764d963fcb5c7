// Replaces the server's choice of a log with the example.
#include "shim/main/make_log.h"

#include "api/base/status.h"
#include "tests/example_log/file_log.h"

namespace keelson::main {

absl::StatusOr<std::unique_ptr<backends::Log>> make_log(const Startup& startup,
                                                        const Runtime& runtime, crypt::KeyManager&,
                                                        PeerHooks) {
  if (startup.config.data_dir.empty() || startup.flags().is_set("encryption-config"))
    return absl::InvalidArgumentError("the example log needs --data-dir, and cannot encrypt");
  const std::string member = startup.config.data_dir + "/member";  // backups identify it
  KEELSON_RETURN_IF_ERROR(runtime.files.make_dir(startup.config.data_dir, 0700));
  KEELSON_RETURN_IF_ERROR(runtime.files.make_dir(member, 0700));
  return std::make_unique<example::FileLog>(member, startup.peer_urls, runtime.files,
                                            runtime.threads, runtime.clock);
}

}  // namespace keelson::main
