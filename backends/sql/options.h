// The settings of the SQL log, and what it takes from the process.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "api/base/clock.h"
#include "api/base/digest.h"
#include "api/base/file.h"
#include "api/base/log.h"
#include "api/base/metrics.h"
#include "api/base/random.h"
#include "api/base/threads.h"
#include "backends/sql/tables/found_store.h"
#include "backends/storage/crypt/keys/key_manager.h"

namespace keelson::sql {

struct SqlOptions {
  std::string name;
  std::vector<std::string> peer_urls, client_urls;

  // A checkpoint is due after this many bytes of log, or this long after any.
  uint64_t checkpoint_bytes = uint64_t{16} << 20;
  base::Duration checkpoint_interval = std::chrono::seconds(30);
  // Of the log, for a live instance that lags. One that lags more reloads the tables.
  int64_t retained_log_bytes = int64_t{256} << 20;

  // For other instances' batches, while they write (poll_interval.h). With notifications, or
  // without another instance, polling is only a safety net.
  base::Duration poll = std::chrono::milliseconds(50);
  base::Duration poll_beside_notifications = std::chrono::seconds(1);
  // Proposals that are not in the log after this time are refused.
  base::Duration append_timeout = std::chrono::seconds(5);
  // Connections to a server that is silent for this long are broken, since another may have taken
  // its address. The time doubles while the silence lasts.
  base::Duration reconnect_after = std::chrono::seconds(10);
  // After a failover, for the other instances to confirm that they lost nothing.
  base::Duration witness_timeout = std::chrono::milliseconds(2500);
  // Between checks for a second primary, if the URL names several servers; else six times this.
  base::Duration survey_interval = std::chrono::seconds(5);
  // For the position file (position_file.h). Created if it is missing. "": there is no such file.
  std::string data_dir;
  std::string backend;  // the value of --backend, for that file
  // Called by start() before anything is created or changed. An error ends the start. Empty: any
  // store is served, and a missing one is created.
  std::function<absl::Status(const FoundStore&)> admit;
  // Called on any thread. While it is false, the position file stays as it is. Empty: true.
  std::function<bool()> may_remember;
  // Reading the log pauses while more bytes than this wait to be applied. 0: never.
  size_t max_unapplied_bytes = 0;

  // Called on a thread of the log if it cannot go on. Empty: the process exits.
  std::function<void(const std::string&)> fatal;
};

// All outlive the log.
struct SqlRuntime {
  base::FileSystem& files;
  base::Digests& digests;
  base::Clock& clock;
  base::Threads& threads;
  base::Random& random;  // used only by the constructor and start()
  base::Logger& logger;
  base::Registry& metrics;
  crypt::KeyManager* key_manager = nullptr;  // null: nothing is encrypted
};

}  // namespace keelson::sql
