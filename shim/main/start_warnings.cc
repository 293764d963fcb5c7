#include "shim/main/start_warnings.h"

#include <string>

#include "shim/main/network_options.h"

namespace keelson::main {

namespace {

void check_directory_permissions(const std::string& directory, const Runtime& runtime) {
  if (directory.empty()) return;
  const absl::StatusOr<uint32_t> mode = runtime.files.permissions(directory);
  if (!mode.ok() || (*mode & 0077) == 0) return;
  KEELSON_LOG(runtime.logger, kWarn, "check file permission",
              {"error", "other users have access to the directory \"" + directory +
                            "\"; run chmod 700 on it"});
}

// Otherwise a mistake would show only once the store outgrows its memory.
void check_value_cache_dir(const Startup& startup, const Runtime& runtime) {
  const std::string& directory = startup.flags().text("value-cache-dir");
  if (directory.empty()) return;
  if (!startup.backend().sql) {
    KEELSON_LOG(runtime.logger, kWarn, "--value-cache-dir has no effect on this backend",
                {"backend", startup.backend().name});
  } else if (!runtime.files.exists(directory)) {
    KEELSON_LOG(runtime.logger, kWarn, "--value-cache-dir does not exist, so values stay in memory",
                {"directory", directory}, {"advice", "create the directory on a local disk"});
  }
}

// kube-apiserver opens a connection for each kind of resource.
void warn_about_few_descriptors(const Startup& startup, base::Logger& logger) {
  constexpr size_t kAmpleConnections = 2048;
  const size_t connections = server_options(startup).max_connections;
  if (connections >= kAmpleConnections) return;
  KEELSON_LOG(logger, kWarn, "the limit on open files leaves few client connections; raise it",
              {"open-files", startup.descriptor_limit}, {"connections", connections});
}

void warn_about_unused_flags(const Startup& startup, base::Logger& logger) {
  if (!startup.backend().durable && startup.memory.data != 0 &&
      startup.quota_bytes() > startup.memory.data) {
    KEELSON_LOG(logger, kWarn, "the backend quota exceeds the memory limit, which applies first",
                {"quota-size-bytes", startup.quota_bytes()},
                {"memory-limit-bytes", startup.memory.data},
                {"advice", "add memory, or lower --quota-backend-bytes"});
  }
  const bool checks = startup.flags().duration("corrupt-check-time").count() > 0 ||
                      startup.config.gate("CompactHashCheck");
  if (checks && !startup.backend().raft) {
    KEELSON_LOG(logger, kWarn, "periodic corruption checks are disabled: this backend has no peers",
                {"backend", startup.backend().name});
  }
}

}  // namespace

void warn_about_settings(const Startup& startup, const Runtime& runtime) {
  warn_about_unused_flags(startup, runtime.logger);
  warn_about_few_descriptors(startup, runtime.logger);
  check_directory_permissions(startup.config.data_dir, runtime);
  check_directory_permissions(startup.flags().text("wal-dir"), runtime);
  check_value_cache_dir(startup, runtime);
}

}  // namespace keelson::main
