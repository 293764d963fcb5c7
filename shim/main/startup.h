// A server's flags, and what it finds out about its machine and data while it starts. Each module's
// options are built from this, where the module is constructed.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "api/base/memory_budget.h"
#include "api/base/runtime.h"
#include "api/model/cluster.h"
#include "backends/places/locate.h"
#include "backends/sql/tables/found_store.h"
#include "shim/config/config.h"
#include "shim/diagnostics/doctor_report.h"
#include "shim/os/process.h"

namespace keelson::main {

using base::Runtime;

// In bytes, after the defaults that depend on the machine. 0: no limit.
struct MemoryLimits {
  int64_t data = 0;              // NOSPACE above it
  int64_t start = 0;             // a saved state that needs more is refused
  int64_t value_cache = 0;       // of the values that can be evicted
  int64_t process = 0;           // all of its memory
  int64_t cache_with_index = 0;  // see engine::CacheOptions
};

// Changed only by the main thread, and only before the store is constructed.
struct Startup {
  config::Config config;     // locate_store() may change `sql`
  bool initialized = false;  // the data directory has a write-ahead log
  bool restored = false;     // a restore or a migration made it, and no server has run on it
  places::StoresElsewhere elsewhere;  // what locate_store() has found besides
  MemoryLimits memory;
  std::shared_ptr<base::MemoryBudget> budget;  // for responses
  uint64_t descriptor_limit = 0;

  // As the flags give them, until discover() has run.
  std::vector<std::string> peer_urls;
  std::vector<model::Member> initial_members;  // which this member bootstraps with, or joins
  std::vector<std::vector<std::string>> listed_peers;  // see native::NativeOptions
  bool joins = false;

  std::vector<diagnostics::Finding> findings;  // about the configuration, for the doctor
  std::string encryption_warning;              // for `keelson encryption status`

  // For sql::SqlOptions.
  std::function<absl::Status(const sql::FoundStore&)> admit_database;
  std::function<bool()> may_remember_database;

  const config::Values& flags() const { return config.values; }
  base::BackendTraits backend() const { return base::traits(config.backend); }
  std::vector<std::string> client_urls() const { return config::texts_of(config.advertise_client); }
  // With a database server, it need not be set or exist.
  std::string data_dir() const {
    return config.data_dir.empty() ? config.name + ".etcd" : config.data_dir;
  }
  std::string native_database() const { return data_dir() + "/member/snap/db"; }
  std::string default_sqlite_file() const { return data_dir() + "/keelson.sqlite"; }
  std::string wal_dir() const;
  int64_t quota_bytes() const;  // 0: none
  size_t min_evicted_value_bytes() const;
};

// InvalidArgument if the server cannot start with these flags on this machine. Does no I/O.
absl::StatusOr<Startup> make_startup(config::Config config, bool initialized,
                                     const os::MemoryBound& memory, uint64_t descriptor_limit);

}  // namespace keelson::main
