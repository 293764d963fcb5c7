#include "shim/main/options.h"

#include <unistd.h>

#include <algorithm>
#include <set>
#include <utility>

#include "api/base/status.h"
#include "shim/main/backups.h"
#include "shim/main/buffer_limits.h"

namespace keelson::main {

namespace {

// Of the memory that there is: what the data may fill, and what a saved state may need at start.
// The rest is for buffers, connections and the doubled structures of a checkpoint.
constexpr uint64_t kDataPercent = 70, kStartPercent = 90;

// Descriptors that are not for connections.
constexpr uint64_t kOwnDescriptors = 150;
// Connections that are there in any case, and those of the metrics listeners, which clients cannot
// take away.
constexpr uint64_t kLeastConnections = 16, kMetricsConnections = 128, kConsoleConnections = 128;

std::string add_listeners(const std::vector<config::Url>& urls, bool grpc, bool http,
                          std::vector<transport::Listen>& out) {
  for (const config::Url& url : urls) {
    transport::Listen listen;
    listen.host = url.host;
    listen.tls = url.tls();
    listen.unix_path = url.path;
    listen.grpc = grpc;
    listen.http = http;
    if (!url.socket_file()) {
      uint64_t port = 0;
      for (char c : url.port)
        port = port > 65535 ? port : port * 10 + static_cast<uint64_t>(c - '0');
      if (port > 65535) return "invalid port in " + url.text + "; expected 0 to 65535";
      listen.port = static_cast<uint16_t>(port);
    }
    out.push_back(std::move(listen));
  }
  return "";
}

std::string set_memory(const config::Config& config, const os::MemoryBound& memory,
                       ServeOptions& out) {
  uint64_t limit = config.memory_limit_bytes, refuse = config.memory_start_limit_bytes;
  for (const auto& [name, bytes] : {std::pair("--memory-limit-bytes=", limit),
                                    std::pair("--memory-start-limit-bytes=", refuse)}) {
    if (bytes <= memory.bytes) continue;
    return name + std::to_string(bytes) + " exceeds the " + std::to_string(memory.bytes) +
           " bytes of available memory (" + memory.source + "); lower it";
  }
  if (refuse == 0) refuse = std::max(limit, memory.bytes / 100 * kStartPercent);
  if (limit == 0) limit = memory.bytes / 100 * kDataPercent;
  if (refuse < limit) {
    return "--memory-start-limit-bytes=" + std::to_string(refuse) +
           " is below the memory limit of " + std::to_string(limit) +
           " bytes (--memory-limit-bytes): a full store could not restart; raise it";
  }
  out.memory_limit_bytes = static_cast<int64_t>(limit);
  out.value_cache_bytes = static_cast<int64_t>(std::min(config.value_cache_bytes, memory.bytes));
  out.memory_refuse_bytes = static_cast<int64_t>(refuse);
  return "";
}

// A certificate of our own, where an https address needs one.
void set_self_signed(const config::ClientTls& tls, const std::string& folder,
                     std::initializer_list<const std::vector<config::Url>*> addresses,
                     transport::TlsOptions& out) {
  if (!tls.auto_tls || !tls.cert_file.empty() || !tls.key_file.empty()) return;
  bool needed = false;
  std::set<std::string> hosts;
  for (const auto* urls : addresses) {
    for (const config::Url& url : *urls) {
      needed = needed || url.tls();
      if (!url.host.empty()) hosts.insert(url.host);
    }
  }
  if (!needed) return;
  // Who listens everywhere is met under this machine's own names too.
  if (hosts.contains("0.0.0.0") || hosts.contains("::")) {
    hosts.insert({"localhost", "127.0.0.1", "::1"});
  }
  out.self_signed_dir = folder;
  out.self_signed_years = tls.self_signed_years;
  out.self_signed_hosts.assign(hosts.begin(), hosts.end());
}

void set_tls(const config::ClientTls& tls, transport::TlsOptions& out) {
  out.cert_file = tls.cert_file;
  out.key_file = tls.key_file;
  out.trusted_ca_file = tls.trusted_ca_file;
  out.crl_file = tls.crl_file;
  out.client_cert_auth = tls.client_cert_auth;
  out.cipher_suites = tls.cipher_suites;
  out.min_version = tls.min_version;
  out.max_version = tls.max_version;
  out.allowed_common_names = tls.allowed_common_names;
  out.allowed_hostnames = tls.allowed_hostnames;
}

void set_peer_tls(const config::Config& config, ServeOptions& out) {
  const config::PeerTls& peers = config.peer_tls;
  set_tls(peers, out.peer_tls);
  out.peer_tls.check_origin = peers.check_origin;
  set_self_signed(peers, config.data_dir + "/fixtures/peer",
                  {&config.listen_peer, &config.advertise_peer}, out.peer_tls);
  const bool own = peers.client_cert_file.empty();
  out.peer_client_tls.ca_file = peers.trusted_ca_file;
  out.peer_client_tls.cert_file = own ? peers.cert_file : peers.client_cert_file;
  out.peer_client_tls.key_file = own ? peers.key_file : peers.client_key_file;
  out.peer_client_tls.server_name = peers.server_name;
  out.peer_client_tls.verify = !peers.auto_tls;
  out.peer_client_tls.allowed_common_names = peers.allowed_common_names;
  out.peer_client_tls.allowed_hostnames = peers.allowed_hostnames;
}

void set_transport(const config::Config& config, ServeOptions& out) {
  out.transport.io_threads = config.io_threads;
  out.transport.max_message_bytes = config.limits.max_message_bytes();
  out.transport.max_concurrent_streams = config.limits.max_concurrent_streams;
  out.transport.reuse_address = config.reuse_address;
  out.transport.reuse_port = config.reuse_port;
  out.transport.keepalive_min_time = config.keepalive_min_time;
  out.transport.keepalive_interval = config.keepalive_interval;
  out.transport.keepalive_timeout = config.keepalive_timeout;
  out.transport.timed_calls = config.values.text("metrics") == "extensive";
  set_tls(config.tls, out.tls);
  set_self_signed(config.tls, config.data_dir + "/fixtures/client",
                  {&config.listen_client, &config.listen_client_http, &config.listen_metrics,
                   &config.listen_console, &config.advertise_client},
                  out.tls);
  set_peer_tls(config, out);
}

std::string set_backup(const config::Values& values, BackupOptions& out) {
  out = {values.text("backup-url"), values.text("backup-schedule"),
         values.duration("backup-archive-interval"), values.number("backup-retention-count"),
         values.duration("backup-retention-age")};
  return base::error_text(check_backup_options(out));
}

void set_services(const config::Values& values, ServeOptions& out) {
  out.auth_token = values.text("auth-token");
  out.auth_token_ttl = std::chrono::seconds(values.integer("auth-token-ttl"));
  out.bcrypt_cost = static_cast<int>(values.number("bcrypt-cost"));
  out.client_cert_auth = values.boolean("client-cert-auth");
  out.enable_gateway = values.boolean("enable-grpc-gateway");
  out.slow_request = values.duration("warning-unary-request-duration");
  out.tracing.enabled = values.boolean("enable-distributed-tracing");
  out.tracing.address = values.text("distributed-tracing-address");
  out.tracing.service_name = values.text("distributed-tracing-service-name");
  out.tracing.instance_id = values.text("distributed-tracing-instance-id");
  out.tracing.sampling_rate_per_million =
      static_cast<int>(values.integer("distributed-tracing-sampling-rate"));
}

void set_raft(const config::Config& config, RaftOptions& out) {
  const config::Values& values = config.values;
  out.pre_vote = values.boolean("pre-vote");
  out.initial_tick_advance = values.is_set("initial-election-tick-advance") &&
                             values.boolean("initial-election-tick-advance");
  if (values.is_set("snapshot-count")) out.snapshot_count = values.number("snapshot-count");
  out.max_wals = values.number("max-wals");
  out.max_snapshots = values.number("max-snapshots");
  out.io_timeouts = {values.duration("raft-read-timeout"), values.duration("raft-write-timeout")};
  if (config.gate("SetMemberLocalAddr"))
    out.local_address = config::first_routable_ip(config.advertise_peer);
}

void set_kine(const config::Values& values, ServeOptions& out) {
  out.sql.timing = {values.duration("slow-sql-threshold"),
                    values.duration("slow-sql-warning-threshold"),
                    values.duration("datastore-connection-max-lifetime")};
  out.compaction.jitter_percent = values.integer("compact-interval-jitter");
  if (values.is_set("datastore-poll-interval"))
    out.sql.poll_interval = values.duration("datastore-poll-interval");
  if (values.is_set("compact-min-retain"))
    out.compaction.min_retain = values.integer("compact-min-retain");
  if (values.is_set("emulated-etcd-version"))
    out.status_version = values.text("emulated-etcd-version");
}

void set_tuning(const config::Config& config, ServeOptions& out) {
  const config::Values& values = config.values;
  set_raft(config, out.raft);
  if (values.is_set("endpoint")) set_kine(values, out);
  out.unsafe_no_fsync = values.boolean("unsafe-no-fsync");
  out.lock_memory = values.boolean("memory-mlock");
  out.prioritize_revokes = config.gate("PriorityRequest");
  const uint64_t limit = values.number("compaction-batch-limit");
  const base::Duration pause = values.duration("compaction-sleep-interval");
  if (limit == 0 && pause.count() == 0) return;
  // The flag that is not set takes etcd's default.
  out.compaction.batch_limit = limit != 0 ? limit : 1000;
  out.compaction.sleep = pause.count() != 0 ? pause : std::chrono::milliseconds(10);
}

}  // namespace

os::LogOptions log_options(const config::LogConfig& config) {
  os::LogOptions out;
  out.level = config.level;
  out.console = config.console;
  out.outputs = config.outputs;
  out.rotation.enabled = config.rotate;
  out.rotation.max_size_mb = config.rotate_max_size_mb;
  out.rotation.max_age_days = config.rotate_max_age_days;
  out.rotation.max_backups = config.rotate_max_backups;
  out.rotation.local_time = config.rotate_local_time;
  return out;
}

void bound_connections(uint64_t descriptors, ServeOptions& out) {
  uint64_t all = descriptors > kOwnDescriptors ? descriptors - kOwnDescriptors : 0;
  all = std::max(all, kLeastConnections);
  if (!out.metrics_listeners.empty()) {
    out.metrics_connections = std::min(all / 4, kMetricsConnections);
    all -= out.metrics_connections;
  }
  if (!out.console_listeners.empty()) all -= std::min(all / 4, kConsoleConnections);
  out.transport.max_connections = all;
}

std::string serve_options(const config::Config& config, bool initialized,
                          const os::MemoryBound& memory, ServeOptions& out) {
  out.backend = config.backend;
  out.sql = {config.sql.url, config.sql.schema, config.sql.listen};
  out.sql.places = config.sql.places;
  out.initialized = initialized;
  out.name = config.name;
  out.data_dir = config.data_dir;
  out.wal_dir = config.wal_dir;
  out.value_cache_dir = config.value_cache_dir;
  out.encryption_file = config.encryption_file;
  out.encryption_prefix = config.encryption_prefix;
  out.force_disable_auth = config.force_disable_auth;
  out.seal_snapshots = config.seal_snapshots;
  out.quota_bytes = std::max<int64_t>(config.quota_backend_bytes, 0);
  out.auto_compaction = config.auto_compaction;
  out.client_urls = config::texts_of(config.advertise_client);
  out.peer_urls = config::texts_of(config.advertise_peer);
  out.cluster_token = config.cluster_token;
  out.limits = config.limits;
  out.heartbeat = config.heartbeat;
  out.election_timeout = config.election_timeout;
  out.min_lease_ttl_seconds = config.min_lease_ttl_seconds();
  out.lease_checkpoints = config.gate("LeaseCheckpoint");
  out.strict_reconfig_check = config.values.boolean("strict-reconfig-check");
  out.max_learners = config.values.number("max-learners");
  out.force_new_cluster = config.values.boolean("force-new-cluster");
  out.snapshot_catchup_entries = config.values.number("snapshot-catchup-entries");
  out.progress_interval = config.watch_progress_interval;
  out.slow_apply = config.values.duration("warning-apply-duration");
  out.checks.data_at_start = initialized && config.gate("InitialCorruptCheck");
  out.checks.data_every = config.values.duration("corrupt-check-time");
  if (config.gate("CompactHashCheck")) {
    out.checks.compactions_every = config.values.duration("compact-hash-check-time");
  }
  out.checks.downgrade_every = config.values.duration("downgrade-check-time");
  out.checks.upgrade_version = config.values.boolean("upgrade-cluster-version");
  out.http.cors = config.cors;
  out.http.host_whitelist = config.host_whitelist;
  out.listen_client_urls = config::texts_of(config.listen_client);
  out.listen_metrics_urls = config::texts_of(config.listen_metrics);
  out.listen_console_urls = config::texts_of(config.listen_console);
  out.listen_peer_urls = config::texts_of(config.listen_peer);
  set_transport(config, out);
  set_services(config.values, out);
  set_tuning(config, out);
  std::string error = config::check_listeners(config);
  if (error.empty()) error = set_memory(config, memory, out);
  if (error.empty()) error = set_backup(config.values, out.backup);
  bool http_apart = !config.listen_client_http.empty();
  if (error.empty()) {
    error = add_listeners(config.listen_client, true, !http_apart, out.client_listeners);
  }
  if (error.empty()) {
    error = add_listeners(config.listen_client_http, false, true, out.client_listeners);
  }
  if (error.empty())
    error = add_listeners(config.listen_metrics, false, true, out.metrics_listeners);
  if (error.empty())
    error = add_listeners(config.listen_console, false, true, out.console_listeners);
  if (error.empty()) error = add_listeners(config.listen_peer, false, true, out.peer_listeners);
  // Who names an address has it, and 0.0.0.0 beside it the rest.
  for (auto* listeners : {&out.client_listeners, &out.metrics_listeners}) {
    std::stable_partition(listeners->begin(), listeners->end(),
                          [](const transport::Listen& listen) { return listen.host != "0.0.0.0"; });
  }
  return error;
}

cluster::Options cluster_options(const ServeOptions& options) {
  return {.name = options.name,
          .peer_urls = options.peer_urls,
          .initial_members = options.initial_members,
          .initialized = options.initialized,
          .max_learners = options.max_learners,
          .election_timeout = options.election_timeout,
          .checks = options.checks,
          .transport = options.transport,
          .peer_listeners = options.peer_listeners,
          .listen_peer_urls = options.listen_peer_urls,
          .peer_tls = options.peer_tls,
          .peer_client_tls = options.peer_client_tls,
          .local_address = options.raft.local_address,
          .io_timeouts = options.raft.io_timeouts};
}

void tune_store(const ServeOptions& options, base::Random& random, store::StoreOptions& out) {
  const CompactionOptions& compaction = options.compaction;
  base::Duration period = options.auto_compaction.period;
  const base::Duration jitter =
      std::min(period / 100 * compaction.jitter_percent, base::Duration::max() - period);
  if (jitter.count() > 0) {
    const base::Duration offset(random.below(static_cast<uint64_t>(jitter.count())));
    period += random.below(2) == 0 ? offset : -offset;
  }
  out.retention = {period, options.auto_compaction.revisions, compaction.min_retain};
  out.compaction_batch_limit = compaction.batch_limit;
  out.compaction_sleep = compaction.sleep;
  out.prioritize_revokes = options.prioritize_revokes;
}

native::NativeOptions native_options(const ServeOptions& options) {
  native::NativeOptions out;
  out.data_dir = options.data_dir;
  out.wal_dir = options.wal_dir;
  out.name = options.name;
  out.peer_urls = options.peer_urls;
  out.cluster_token = options.cluster_token;
  out.max_learners = options.max_learners;
  out.force_new_cluster = options.force_new_cluster;
  out.initial_members = options.initial_members;
  out.kept_entries = options.snapshot_catchup_entries;
  limit_buffers(options, out);
  out.min_evicted_value_bytes = options.min_evicted_value_bytes();
  constexpr size_t kMaxLoadThreads = 16;  // more than the one thread that indexes can follow
  out.load_threads = std::min(os::usable_cores(), kMaxLoadThreads);
  out.pre_vote = options.raft.pre_vote;
  out.initial_tick_advance = options.raft.initial_tick_advance;
  out.snapshot_count = options.raft.snapshot_count;
  out.max_wals = options.raft.max_wals;
  out.max_snapshots = options.raft.max_snapshots;
  out.unsafe_no_fsync = options.unsafe_no_fsync;
  out.heartbeat = options.heartbeat;
  out.election_timeout = options.election_timeout;
  // What the disk holds after a failed write or sync is unknown, so nothing may be acknowledged any
  // more, and no destructor may try to write again.
  out.fatal = [](const std::string&) { _exit(1); };
  return out;
}

}  // namespace keelson::main
