// The settings of a spill store: a disposable local file for the evicted values of a state that has
// no database file to read them from. See docs/decisions/0015-values-on-disk.md.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

#include "api/base/clock.h"
#include "api/base/file.h"
#include "api/base/log.h"
#include "api/base/metrics.h"
#include "backends/contract/value_store.h"

namespace keelson::values {

struct SpillOptions {
  std::string directory;
  std::string setting = "--value-cache-dir";  // what chooses the directory, for messages
  bool create_directory = false;
  bool directory_in_memory = false;  // on tmpfs; only causes a warning
  size_t min_value_bytes = backends::kMinEvictedValueBytes;
  // Left free on the disk, which may also hold an SQLite database or the system's logs.
  uint64_t reserved_bytes = uint64_t{256} << 20;
  // A load fails if it needs more memory because the file cannot be written. 0: no limit.
  int64_t max_load_bytes = 0;
  uint64_t min_replaced_bytes = uint64_t{64} << 20;         // a smaller file is never replaced
  base::Duration check_interval = std::chrono::seconds(1);  // for dead rows
  base::Duration retry_delay = std::chrono::seconds(5);
};

// All outlive every use of the store.
struct SpillParts {
  base::FileSystem& files;
  const base::Clock& clock;
  base::Logger& logger;
  base::Registry& metrics;
};

}  // namespace keelson::values
