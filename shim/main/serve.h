// The wiring of one server: every component is named here and handed what it needs.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "api/base/clock.h"
#include "api/base/etcd_version.h"
#include "api/base/limits.h"
#include "api/base/runtime.h"
#include "api/model/cluster.h"
#include "backends/sql/timed_database.h"
#include "backends/value_store.h"
#include "shim/cluster/options.h"
#include "shim/config/auto_compaction.h"
#include "shim/diagnostics/doctor_report.h"
#include "shim/http/router.h"
#include "shim/transport/server.h"

namespace keelson::main {

// Of the backends postgres and sqlite.
struct SqlOptions {
  // postgres: all that libpq is told, with the TLS files and the password; never log it. sqlite:
  // the path of the file.
  std::string url;
  std::string schema = "keelson";  // of PostgreSQL; a plain identifier
  bool listen = true;              // NOTIFY wakes readers; else they poll every 50 ms
  sql::TimingOptions timing = {};
  base::Duration poll_interval{0};       // 0: the default of the log
  std::vector<std::string> places = {};  // see config::SqlConfig
};

struct TracingOptions {
  bool enabled = false;
  std::string address = "localhost:4317";  // of the OTLP collector
  std::string service_name = "etcd";
  std::string instance_id;
  int sampling_rate_per_million = 0;  // from 0 to 1000000
};

// See native::NativeOptions and cluster::Options.
struct RaftOptions {
  bool pre_vote = true;
  bool initial_tick_advance = false;
  uint64_t snapshot_count = 0;
  size_t max_wals = 5, max_snapshots = 5;
  base::HttpPatience io_timeouts{std::chrono::seconds(5), std::chrono::seconds(5)};
  std::string local_address;
};

struct CompactionOptions {
  uint64_t batch_limit = 0;  // 0: no pauses
  base::Duration sleep{0};
  int64_t min_retain = 0;      // revisions, in automatic compaction
  int64_t jitter_percent = 0;  // of its period
};

struct BackupOptions {
  std::string url;  // "": no backups
  std::string schedule = "6h";
  base::Duration archive_interval = std::chrono::seconds(5);
  uint64_t retention_count = 0;
  base::Duration retention_age{0};
};

// What the flags come to.
struct ServeOptions {
  std::string backend = "native";  // native | postgres | sqlite | memory
  SqlOptions sql;
  std::string name = "default";
  std::string data_dir = "default.etcd";
  std::string wal_dir;  // of the native log; "": member/wal below data_dir
  std::vector<std::string> peer_urls = {"http://localhost:2380"};  // advertised
  std::vector<std::string> client_urls;                            // advertised
  std::string cluster_token = "etcd-cluster";
  // Of --initial-cluster, for a member without data. It makes that cluster, or joins it.
  std::vector<model::Member> initial_members;
  bool joins = false;
  bool initialized = false;  // the data directory has a write-ahead log
  base::Limits limits;
  base::Duration heartbeat = std::chrono::milliseconds(100);
  base::Duration election_timeout = std::chrono::seconds(1);
  int64_t min_lease_ttl_seconds = 2;
  bool lease_checkpoints = false;  // --feature-gates=LeaseCheckpoint=true
  bool strict_reconfig_check = true;
  size_t max_learners = 1;
  bool force_new_cluster = false;
  uint64_t snapshot_catchup_entries = 5000;
  base::Duration progress_interval = std::chrono::minutes(10);
  base::Duration slow_apply = std::chrono::milliseconds(100);
  cluster::CheckOptions checks;
  int64_t quota_bytes = 0;  // of kept revisions, NOSPACE above; 0: none
  config::AutoCompaction auto_compaction;
  std::string value_cache_dir;      // of the SQL backends; "": their default
  int64_t value_cache_bytes = 0;    // 0: what the memory limit has room for
  int64_t memory_limit_bytes = 0;   // NOSPACE above; 0: none
  int64_t memory_refuse_bytes = 0;  // start refused above; 0: none
  transport::ServerOptions transport;
  size_t metrics_connections = 0;  // to the metrics listeners; 0: no bound
  transport::TlsOptions tls;
  std::vector<transport::Listen> client_listeners;
  std::vector<transport::Listen> metrics_listeners;
  std::vector<transport::Listen> console_listeners;
  std::vector<transport::Listen> peer_listeners;
  transport::TlsOptions peer_tls;        // of members that come
  transport::ClientTls peer_client_tls;  // of members that this one goes to
  std::vector<std::string> listen_client_urls, listen_metrics_urls, listen_console_urls,
      listen_peer_urls;  // for the log
  http::HttpOptions http;
  std::string encryption_file;  // "": nothing is encrypted
  std::string encryption_prefix = "/registry";
  bool seal_snapshots = false;
  uint64_t force_disable_auth = 0;                          // an auth revision; 0: none
  std::string auth_token = "simple";                        // as given; shim/auth parses it
  base::Duration auth_token_ttl = std::chrono::minutes(5);  // positive
  int bcrypt_cost = 10;                                     // from 4 to 31
  bool client_cert_auth = false;  // the CN of a client certificate names a user
  bool enable_gateway = true;
  TracingOptions tracing;
  base::Duration slow_request = std::chrono::milliseconds(300);
  RaftOptions raft;
  CompactionOptions compaction;
  BackupOptions backup;
  bool unsafe_no_fsync = false;
  bool lock_memory = false;
  bool prioritize_revokes = false;  // --feature-gates=PriorityRequest=true
  std::string status_version{base::kEtcdVersion};
  std::vector<diagnostics::Finding> config_findings;  // for the doctor
  std::string encryption_warning;                     // for `keelson encryption status`

  // A value that is larger than the whole cache is evicted, however small it is.
  size_t min_evicted_value_bytes() const {
    const auto cache = static_cast<size_t>(value_cache_bytes);
    return cache == 0 ? backends::kMinEvictedValueBytes
                      : std::min(cache, backends::kMinEvictedValueBytes);
  }
  // What Status and the metrics name as the quota: without one, the memory limit.
  int64_t shown_quota_bytes() const { return quota_bytes != 0 ? quota_bytes : memory_limit_bytes; }
};

using base::Runtime;

// What the process does around serving, called on the main thread in this order.
struct Lifecycle {
  // Completes the options with the initial members. May block: probes are served meanwhile.
  std::function<absl::Status(ServeOptions&)> discover;
  std::function<void()> before_ready;  // the member is published, clients are not yet served
  // Clients are served, but cannot use the member. `ready` may follow later, on another thread.
  std::function<void(std::string_view cause)> not_ready;
  std::function<void()> ready;          // clients are served
  std::function<void()> wait_for_stop;  // returns when it is time to close
};

// Starts, serves until `wait_for_stop` returns, and closes in etcd's order. Called on the main
// thread. Returns OK after a clean shutdown, or the reason why the server could not start.
absl::Status serve(ServeOptions options, const Runtime& runtime, const Lifecycle& lifecycle);

}  // namespace keelson::main
