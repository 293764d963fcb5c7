// Gathers the doctor's facts from a running server. It changes nothing, and every wait is bounded,
// so it also works without a leader or a database.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "api/base/mutex.h"
#include "api/base/mysql_dsn.h"
#include "api/base/runtime.h"
#include "api/base/waiter.h"
#include "backends/contract/log.h"
#include "backends/contract/state_reader.h"
#include "backends/storage/crypt/keys/key_manager.h"
#include "shim/cluster/options.h"
#include "shim/diagnostics/doctor/facts.h"
#include "shim/diagnostics/reports.h"
#include "shim/diagnostics/resource_metrics.h"

namespace keelson::diagnostics {

struct CollectorOptions {
  MemberSettings settings;
  cluster::Options peers;
  std::string data_dir, wal_dir;  // those in use; "" if none
  std::string postgres_url;       // "" on other backends
  std::optional<base::MysqlDsn> mysql;
};

// All must outlive the collector.
struct MemberDeps {
  const base::Runtime& runtime;
  model::Store& store;
  model::Cluster& cluster;
  backends::StateReader& state;
  backends::Log& log;
  const crypt::KeyManager& key_manager;
  const model::Backups& backups;
  const model::PrefixQuotas& quotas;
  std::function<bool()> metrics_hide_tenants;  // thread-safe
};

// Thread-safe, but collect() is for one thread. REQUIRES: the store has started before any call.
class Collector {
 public:
  Collector(CollectorOptions options, const MemberDeps& deps, const ResourceMetrics& resources,
            CertificateMonitor& certificates);

  // Call it about twice a minute.
  void sample();
  // Blocks for some seconds if a peer or the database does not respond.
  Facts collect(const DoctorOptions& asked);
  // Shortens the waits of collect(), whose facts are then incomplete.
  void stop() { waiter_.stop(); }

 private:
  absl::Status linearizable_read();
  base::Duration time_since_compaction();
  void collect_peers(Facts& facts);
  void compare_data(Facts& facts);
  void collect_disks(Facts& facts) const;
  void collect_encryption(EncryptionFacts& out) const;

  const CollectorOptions options_;
  const MemberDeps deps_;
  const ResourceMetrics& resources_;
  CertificateMonitor& certificates_;
  LatencyWindow commits_;
  base::Waiter waiter_;
  base::Mutex mutex_;
  std::optional<Revision> compact_revision_ ABSL_GUARDED_BY(mutex_);
  base::MonotonicTime compacted_at_ ABSL_GUARDED_BY(mutex_);  // when that value was first seen
};

}  // namespace keelson::diagnostics
