#include "shim/main/startup.h"

#include <algorithm>
#include <utility>

#include "api/base/status.h"
#include "backends/contract/value_store.h"
#include "shim/main/backups.h"
#include "shim/main/buffer_limits.h"
#include "shim/main/network_options.h"

namespace keelson::main {

namespace {

// Of the available memory: what the data may fill, and what a saved state may need at start.
// The rest is for buffers, connections and the doubled structures of a checkpoint.
constexpr uint64_t kDataPercent = 70, kStartPercent = 90;
// Beyond the cache, the kernel keeps values in its page cache, which it can give to others.
constexpr uint64_t kDefaultCacheDivisor = 4, kMaxDefaultCacheBytes = uint64_t{320} << 20;

absl::StatusOr<MemoryLimits> memory_limits(const config::Values& flags,
                                           const os::MemoryBound& memory) {
  uint64_t limit = flags.number("memory-limit-bytes");
  uint64_t start = flags.number("memory-start-limit-bytes");
  for (const auto& [name, bytes] : {std::pair("--memory-limit-bytes=", limit),
                                    std::pair("--memory-start-limit-bytes=", start)}) {
    if (bytes <= memory.bytes) continue;
    return absl::InvalidArgumentError(
        name + std::to_string(bytes) + " exceeds the " + std::to_string(memory.bytes) +
        " bytes of available memory (" + memory.source + "); lower it");
  }
  if (start == 0) start = std::max(limit, memory.bytes / 100 * kStartPercent);
  if (limit == 0) limit = memory.bytes / 100 * kDataPercent;
  if (start < limit) {
    return absl::InvalidArgumentError(
        "--memory-start-limit-bytes=" + std::to_string(start) + " is below the memory limit of " +
        std::to_string(limit) +
        " bytes (--memory-limit-bytes): a full store could not restart; raise it");
  }
  uint64_t cache = std::min(flags.number("value-cache-bytes"), memory.bytes);
  const uint64_t with_index = cache == 0 ? kMaxDefaultCacheBytes : 0;
  if (cache == 0) cache = std::min(limit / kDefaultCacheDivisor, kMaxDefaultCacheBytes);
  // The start limit stands for a container that the system does not report.
  const uint64_t process = std::min(memory.bytes, start / kStartPercent * 100);
  return MemoryLimits{static_cast<int64_t>(limit), static_cast<int64_t>(start),
                      static_cast<int64_t>(cache), static_cast<int64_t>(process),
                      static_cast<int64_t>(with_index)};
}

}  // namespace

std::string Startup::wal_dir() const {
  const std::string& given = flags().text("wal-dir");
  return given.empty() ? data_dir() + "/member/wal" : given;
}

int64_t Startup::quota_bytes() const {
  return std::max<int64_t>(flags().integer("quota-backend-bytes"), 0);
}

// A value that is larger than the whole cache is evicted, however small it is.
size_t Startup::min_evicted_value_bytes() const {
  const auto cache = static_cast<size_t>(memory.value_cache);
  return cache == 0 ? backends::kMinEvictedValueBytes
                    : std::min(cache, backends::kMinEvictedValueBytes);
}

absl::StatusOr<Startup> make_startup(config::Config config, bool initialized,
                                     const os::MemoryBound& memory, uint64_t descriptor_limit) {
  Startup out;
  KEELSON_RETURN_IF_ERROR(
      base::to_status(config::check_listeners(config), absl::StatusCode::kInvalidArgument));
  KEELSON_ASSIGN_OR_RETURN(out.memory, memory_limits(config.values, memory));
  KEELSON_RETURN_IF_ERROR(check_backup_flags(config.values));
  KEELSON_RETURN_IF_ERROR(check_ports(config));
  out.initialized = initialized;
  out.descriptor_limit = descriptor_limit;
  out.peer_urls = config::texts_of(config.advertise_peer);
  out.config = std::move(config);
  out.budget = make_memory_budget(out);
  return out;
}

}  // namespace keelson::main
