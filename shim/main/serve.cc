#include "shim/main/serve.h"

#include <unistd.h>

#include <functional>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "api/base/bytes.h"
#include "api/base/status.h"
#include "api/base/waiter.h"
#include "backends/crypt/envelope/encrypted_snapshot.h"
#include "backends/crypt/keys/control.h"
#include "backends/native/bootstrap.h"
#include "backends/native/checkpoint_file.h"
#include "backends/store/make_store.h"
#include "shim/auth/authenticator.h"
#include "shim/client/kms_connector.h"
#include "shim/cluster/join.h"
#include "shim/cluster/monitor.h"
#include "shim/cluster/peer_server.h"
#include "shim/concurrency/services.h"
#include "shim/gateway/gateway.h"
#include "shim/main/buffer_limits.h"
#include "shim/main/locate_store.h"
#include "shim/main/make_log.h"
#include "shim/main/make_server.h"
#include "shim/main/member_options.h"
#include "shim/main/operations.h"
#include "shim/main/options.h"
#include "shim/main/process_metrics.h"
#include "shim/os/allocator.h"
#include "shim/os/memory_lock.h"
#include "shim/rpc/auth_service.h"
#include "shim/rpc/cluster_service.h"
#include "shim/rpc/encryption_service.h"
#include "shim/rpc/health_service.h"
#include "shim/rpc/kv_service.h"
#include "shim/rpc/lease_service.h"
#include "shim/rpc/maintenance_service.h"
#include "shim/rpc/reflection_service.h"
#include "shim/rpc/watch_service.h"
#include "shim/tracing/slow_requests.h"
#include "shim/tracing/tracing.h"
#include "shim/transport/tls/self_signed.h"
#include "shim/watch/hub.h"

namespace keelson::main {

namespace {
constexpr base::Duration kReadyTimeout = std::chrono::seconds(60);

// Writes a snapshot in which the configured resources stay encrypted.
absl::Status write_encrypted_snapshot(crypt::KeyManager& key_manager,
                                      const backends::CheckpointSource& source,
                                      backends::CheckpointTaker& taker) {
  std::shared_ptr<const crypt::Keys> keys;
  crypt::Keyring keyring;
  KEELSON_RETURN_IF_ERROR(key_manager.export_keys(keys, keyring));
  if (!keys->encrypts()) return native::give_checkpoint(source, taker);
  return native::give_checkpoint(crypt::EncryptedSnapshot(source, keys, keyring), taker);
}

store::StoreOptions store_options(const ServeOptions& options, const Runtime& runtime,
                                  crypt::KeyManager& key_manager, cluster::PeerServer* peers,
                                  auth::Authenticator& authenticator) {
  store::StoreOptions out;
  out.name = options.name;
  out.client_urls = options.client_urls;
  out.limits = options.limits;
  out.election_timeout = options.election_timeout;
  out.min_lease_ttl_seconds = options.min_lease_ttl_seconds;
  out.members = member_options(options, runtime, peers);
  out.quota_bytes = options.quota_bytes;
  tune_store(options, runtime.random, out);
  out.memory_limit_bytes = options.memory_limit_bytes;
  out.memory_refuse_bytes = options.memory_refuse_bytes;
  out.value_cache_bytes = options.value_cache_bytes;
  out.heap = &os::process_heap();
  limit_buffers(options, out);
  out.simple_tokens = authenticator.simple_tokens();
  out.invalid_auth_token = authenticator.has_invalid_options();
  out.force_disable_auth = options.force_disable_auth;
  out.slow_apply = options.slow_apply;
  for (uint8_t& byte : out.hash_key) byte = static_cast<uint8_t>(runtime.random.next());
  out.write_snapshot = native::give_checkpoint;
  if (key_manager.configured()) {
    out.gate = [&key_manager](std::string_view key) { return key_manager.check_writable(key); };
  }
  if (options.seal_snapshots) {
    out.write_snapshot = [&key_manager](const auto& source, auto& taker) {
      return write_encrypted_snapshot(key_manager, source, taker);
    };
  }
  // Nothing may be applied or answered any more, and the thread that says so cannot end the rest.
  out.fatal = [&logger = runtime.logger](const std::string& sentence) {
    KEELSON_LOG(logger, kFatal, "failed to apply the log; exiting", {"error", sentence});
    _exit(1);
  };
  out.answer_batch = [](absl::FunctionRef<void()> answers) {
    transport::AnswerBatch batch;
    answers();
  };
  return out;
}

watch::HubOptions hub_options(const ServeOptions& options) {
  watch::HubOptions out;
  out.progress_interval = options.progress_interval;
  out.fragment_bytes = options.limits.max_message_bytes();
  limit_buffers(options, out);
  return out;
}

void add_methods(transport::MethodTable& table, rpc::ServiceContext& context, watch::Hub& hub,
                 model::Encryption& encryption) {
  rpc::add_kv_methods(table, context);
  rpc::add_watch_methods(table, context, hub);
  rpc::add_lease_methods(table, context);
  rpc::add_cluster_methods(table, context);
  rpc::add_maintenance_methods(table, context);
  rpc::add_health_methods(table, context);
  rpc::add_encryption_methods(table, context, encryption);
  rpc::add_auth_methods(table, context);
}

// Adds what applies to all methods, so it comes after the last service.
void complete_methods(transport::MethodTable& table, rpc::ServiceContext& context,
                      const ServeOptions& options, const Runtime& runtime) {
  rpc::add_reflection_methods(table, context);
  table = tracing::with_slow_request_log(table, options.slow_request, runtime);
  const TracingOptions& flags = options.tracing;
  if (!flags.enabled) return;
  const std::string url = options.client_urls.empty() ? "" : options.client_urls.front();
  table = tracing::with_tracing(
      table,
      {flags.address, flags.service_name, flags.instance_id, flags.sampling_rate_per_million, url},
      runtime);
}

// The servers of the process, which share one set of services.
struct FrontEnd {
  void drain(base::Duration grace) const {
    clients->drain(grace);
    if (metrics) metrics->drain(base::Duration(0));
  }

  transport::MethodTable methods;
  http::Handlers http;
  std::unique_ptr<transport::Server> clients;
  std::unique_ptr<transport::Server> metrics;  // null without --listen-metrics-urls
};

absl::Status listen_all(transport::Server& server, const std::vector<transport::Listen>& listeners,
                        const transport::TlsOptions& tls) {
  for (const transport::Listen& listener : listeners) {
    KEELSON_RETURN_IF_ERROR(base::to_status(server.listen(listener, tls)));
  }
  return absl::OkStatus();
}

// Binds the addresses before the log is opened, so that a port in use does not cost a recovery.
absl::Status make_front_end(const ServeOptions& options, const Runtime& runtime, FrontEnd& out) {
  static const transport::MethodTable kNoMethods;
  KEELSON_LOG(runtime.logger, kInfo, "configuring client listeners",
              {"listen-client-urls", options.listen_client_urls});
  transport::TlsOptions tls = options.tls;
  KEELSON_RETURN_IF_ERROR(base::to_status(
      transport::provide_self_signed(tls, runtime.files, runtime.clock, runtime.logger)));
  out.clients = make_client_server(options, runtime, out.methods, out.http);
  KEELSON_RETURN_IF_ERROR(listen_all(*out.clients, options.client_listeners, tls));
  if (options.metrics_listeners.empty()) return absl::OkStatus();
  transport::ServerOptions one_thread = options.transport;
  one_thread.io_threads = 1;
  one_thread.max_connections = options.metrics_connections;
  out.metrics =
      transport::Server::make(one_thread, {kNoMethods, out.http.metrics, runtime.threads,
                                           runtime.clock, runtime.logger, runtime.metrics});
  return listen_all(*out.metrics, options.metrics_listeners, tls);
}

// `port` is the one that was taken, also where the address asked for any.
std::string address_of(const transport::Listen& listener, uint16_t port) {
  if (!listener.unix_path.empty()) return listener.unix_path;
  bool v6 = listener.host.find(':') != std::string::npos;
  return (v6 ? "[" + listener.host + "]" : listener.host) + ":" + std::to_string(port);
}

void log_serving(const ServeOptions& options, const transport::Server& clients,
                 base::Logger& logger) {
  std::vector<uint16_t> ports = clients.ports();
  for (size_t i = 0; i < ports.size(); ++i) {
    const transport::Listen& listener = options.client_listeners[i];
    std::string address = address_of(listener, ports[i]);
    std::string traffic = listener.grpc && listener.http ? "grpc+http"
                          : listener.grpc                ? "grpc"
                                                         : "http";
    KEELSON_LOG(logger, kInfo, "ready to serve client requests");
    if (listener.tls) {
      KEELSON_LOG(logger, kInfo, "serving client traffic securely", {"traffic", traffic},
                  {"address", address});
    } else {
      KEELSON_LOG(logger, kInfo, "serving client traffic insecurely; this is strongly discouraged!",
                  {"traffic", traffic}, {"address", address});
    }
  }
  for (const std::string& url : options.listen_metrics_urls) {
    KEELSON_LOG(logger, kInfo, "serving metrics", {"address", url});
  }
  KEELSON_LOG(logger, kInfo, "grpc service status changed", {"service", ""}, {"status", "SERVING"});
}

void log_member(const ServeOptions& options, store::RunningStore& store, base::Logger& logger) {
  model::Cluster& cluster = store.cluster();
  std::string cluster_id = base::hex_id(cluster.cluster_id().value());
  std::string member_id = base::hex_id(cluster.local_id().value());
  KEELSON_LOG(logger, kInfo, "published local member to cluster through raft",
              {"local-member-id", member_id}, {"local-member-attributes", options.name},
              {"cluster-id", cluster_id}, {"client-urls", options.client_urls});
  KEELSON_LOG(logger, kInfo, "set initial cluster version",
              {"cluster-version", cluster.cluster_version()});
}

void log_closing(const char* message, const ServeOptions& options, base::Logger& logger) {
  KEELSON_LOG(logger, kInfo, message, {"name", options.name}, {"data-dir", options.data_dir},
              {"advertise-peer-urls", options.peer_urls},
              {"advertise-client-urls", options.client_urls});
}

struct Backend {
  backends::Log& log;
  store::RunningStore& store;
  concurrency::Services& locks;
  const auth::Authenticator& authenticator;
};

// Passes the end of an outage on to the authenticator.
class LeaderSink final : public model::EventSink {
 public:
  explicit LeaderSink(auth::Authenticator& authenticator) : authenticator_(authenticator) {}
  void on_leader(bool present) override {
    if (present) authenticator_.on_leader_found();
  }
  void on_events(std::span<const model::RevisionEvents>, Revision) override {}
  void on_compacted(Revision) override {}
  void on_reset(Revision, Revision, bool) override {}

 private:
  auth::Authenticator& authenticator_;
};

// Reports readiness as soon as clients can log in, so that a rolling restart stops at a member with
// an invalid --auth-token. Returns when it is time to close.
void report_ready_until_stop(const Runtime& runtime, const Lifecycle& lifecycle,
                             const auth::Authenticator& authenticator) {
  base::Waiter waiter;
  std::unique_ptr<base::Thread> poller;
  if (authenticator.rejects_all_logins()) {
    lifecycle.not_ready(model::kInvalidAuthTokenFault);
    poller = runtime.threads.start("readiness", [&] {
      while (waiter.sleep(std::chrono::milliseconds(200))) {
        if (!authenticator.rejects_all_logins()) return lifecycle.ready();
      }
    });
  } else {
    lifecycle.ready();
  }
  lifecycle.wait_for_stop();
  waiter.stop();
}

// Clients of a cluster do not wait for an election when its leader ends in good order.
void transfer_leadership(backends::Log& log, base::Duration timeout) {
  backends::RaftMembership* raft = log.raft_membership();
  if (raft == nullptr) return;
  base::Waiter().get<model::Error>(timeout,
                                   [raft](auto done) { raft->step_down(std::move(done)); });
}

// Serves clients from the recovered store until shutdown.
absl::Status run_front_end(const ServeOptions& options, const Runtime& runtime,
                           const Lifecycle& lifecycle, const Backend& backend,
                           FrontEnd& front_end) {
  store::RunningStore& store = backend.store;
  // etcd's own limit for a graceful end: that of a request.
  const base::Duration timeout = base::request_timeout(options.election_timeout);
  while (!store.wait_ready(kReadyTimeout)) {
    if (options.backend != "native") {
      return absl::DeadlineExceededError(
          "timed out publishing the member attributes; check that the database accepts writes");
    }
    KEELSON_LOG(runtime.logger, kWarn,
                "waiting for a leader; check that a quorum of members is running and reachable");
  }
  log_member(options, store, runtime.logger);
  add_member_metrics(store.cluster(), runtime.metrics);
  lifecycle.before_ready();
  front_end.http.on_ready(store.store(), store.cluster());
  front_end.clients->start();
  log_serving(options, *front_end.clients, runtime.logger);
  report_ready_until_stop(runtime, lifecycle, backend.authenticator);
  log_closing("closing etcd server", options, runtime.logger);
  backend.locks.stop();
  transfer_leadership(backend.log, timeout);
  front_end.drain(timeout);
  return absl::OkStatus();
}

// Recovers the store, with the cluster's checks before and after. `peers` may be null.
absl::Status start_store(const ServeOptions& options, const Runtime& runtime,
                         store::RunningStore& store, const cluster::PeerServer* peers) {
  if (peers != nullptr && !options.initialized && !options.joins) {
    const native::Metadata self =
        native::plan_bootstrap(native_options(options), runtime.digests).metadata;
    KEELSON_RETURN_IF_ERROR(cluster::await_bootstrap(cluster_options(options), runtime, *peers,
                                                     {self.cluster, self.member}));
  }
  const absl::Status started = store.start();
  // A failed corruption check explains more than the missing network that follows from it.
  if (peers != nullptr) KEELSON_RETURN_IF_ERROR(peers->data_status());
  KEELSON_RETURN_IF_ERROR(started);
  return cluster::check_cluster_version(store.cluster().cluster_version());
}

// Starts the store behind a front end that serves probes already, and stops both.
absl::Status run_store(const ServeOptions& options, const Runtime& runtime,
                       const Lifecycle& lifecycle, crypt::KeyManager& key_manager,
                       FrontEnd& front_end) {
  const cluster::Options member = cluster_options(options);
  auth::Authenticator authenticator(
      {options.auth_token, options.auth_token_ttl, options.bcrypt_cost, options.client_cert_auth},
      runtime);
  std::unique_ptr<cluster::PeerServer> peers;
  if (options.backend == "native") peers = std::make_unique<cluster::PeerServer>(member, runtime);
  const auto connect = [&peers](const backends::Identity& identity, node::Inbound& inbound) {
    return peers->connect(identity, inbound);
  };
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<backends::Log> log,
                           make_log(options, runtime, key_manager, connect));
  auto store =
      store::make_store(store_options(options, runtime, key_manager, peers.get(), authenticator),
                        {*log, runtime.clock, runtime.threads, runtime.logger, runtime.metrics});
  authenticator.set_store(store->store());
  if (peers)
    peers->set_store(*store, std::bind_front(&auth::Authenticator::require_root, &authenticator));
  auto scope = rpc::make_turn_scope();
  watch::Hub hub({store->store(), store->cluster(), runtime.clock, runtime.random, runtime.metrics,
                  scope.get()},
                 hub_options(options));
  LeaderSink leader_sink(authenticator);
  EventSinks sinks;
  sinks.add(hub);
  sinks.add(leader_sink);
  store->set_event_sink(&sinks);
  rpc::ServiceContext context{
      store->store(), store->cluster(), options.limits,  runtime.clock,
      runtime.logger, runtime.metrics,  runtime.digests, options.shown_quota_bytes()};
  context.authenticator = &authenticator;
  context.status_version = options.status_version;
  crypt::Control encryption(key_manager, runtime.threads, options.encryption_warning);
  add_methods(front_end.methods, context, hub, encryption);
  concurrency::Services locks(front_end.methods, context, hub, runtime.threads);
  Operations operations({options, runtime, *log, *store, sinks, hub, authenticator, key_manager,
                         encryption, context, front_end.methods});
  complete_methods(front_end.methods, context, options, runtime);
  // Handlers and metrics refer to everything above, so the servers end first.
  const absl::Cleanup close_front_end = [&] {
    operations.stop();
    authenticator.stop();
    front_end.clients.reset();
    front_end.metrics.reset();
    store->stop();  // after a failed start it may still be calling the sinks
  };
  KEELSON_RETURN_IF_ERROR(operations.open());
  KEELSON_RETURN_IF_ERROR(start_store(options, runtime, *store, peers.get()));
  KEELSON_LOG(runtime.logger, kInfo, "kvstore restored",
              {"current-rev", store->store().published_revision()});
  hub.start(runtime.threads);
  key_manager.start(runtime.threads);
  operations.start();
  auto monitor = std::make_unique<cluster::Monitor>(member, runtime, *store, peers.get());
  absl::Status status =
      run_front_end(options, runtime, lifecycle, {*log, *store, locks, authenticator}, front_end);
  monitor.reset();
  operations.stop();
  authenticator.stop();
  encryption.stop();
  hub.stop();
  store->stop();
  key_manager.stop();
  if (status.ok()) log_closing("closed etcd server", options, runtime.logger);
  return status;
}

void check_directory_permissions(const std::string& directory, const Runtime& runtime) {
  uint32_t mode = 0;
  if (directory.empty() || !runtime.files.permissions(directory, mode).ok()) return;
  if ((mode & 0077) == 0) return;
  KEELSON_LOG(runtime.logger, kWarn, "check file permission",
              {"error", "other users have access to the directory \"" + directory +
                            "\"; run chmod 700 on it"});
}

// A failure is not fatal, because earlier releases started with the flag whatever the limit.
void lock_memory(base::Logger& logger) {
  const absl::Status status = os::lock_all_memory();
  if (status.ok()) return;
  KEELSON_LOG(logger, kWarn, "cannot lock memory; grant CAP_IPC_LOCK or set LimitMEMLOCK=infinity",
              {"error", base::error_text(status)});
}

// Otherwise a mistake would show only once the store outgrows its memory.
void check_value_cache_dir(const ServeOptions& options, const Runtime& runtime) {
  if (options.value_cache_dir.empty()) return;
  if (options.backend == "native" || options.backend == "memory") {
    KEELSON_LOG(runtime.logger, kWarn, "--value-cache-dir has no effect on this backend",
                {"backend", options.backend});
  } else if (!runtime.files.exists(options.value_cache_dir)) {
    KEELSON_LOG(runtime.logger, kWarn, "--value-cache-dir does not exist, so values stay in memory",
                {"directory", options.value_cache_dir});
  }
}

void review_options(ServeOptions& options, base::Logger& logger) {
  if (options.backend == "memory" && options.memory_limit_bytes != 0 &&
      options.quota_bytes > options.memory_limit_bytes) {
    KEELSON_LOG(logger, kWarn, "the backend quota exceeds the memory limit, which applies first",
                {"quota-size-bytes", options.quota_bytes},
                {"memory-limit-bytes", options.memory_limit_bytes});
  }
  cluster::CheckOptions& checks = options.checks;
  if (options.backend != "native" &&
      (checks.data_every.count() > 0 || checks.compactions_every.count() > 0)) {
    KEELSON_LOG(logger, kWarn, "periodic corruption checks are disabled: this backend has no peers",
                {"backend", options.backend});
    checks.data_every = checks.compactions_every = base::Duration::zero();
  }
}
}  // namespace

absl::Status serve(ServeOptions options, const Runtime& runtime, const Lifecycle& lifecycle) {
  KEELSON_RETURN_IF_ERROR(locate_store(options, runtime));
  review_options(options, runtime.logger);
  if (options.lock_memory) lock_memory(runtime.logger);
  check_directory_permissions(options.data_dir, runtime);
  check_directory_permissions(options.wal_dir, runtime);
  check_value_cache_dir(options, runtime);
  client::KmsConnector kms;
  crypt::KeyManager key_manager(
      {.file = options.encryption_file, .storage_prefix = options.encryption_prefix},
      {runtime.files, runtime.digests, runtime.clock, runtime.logger, runtime.metrics, &kms});
  http::HttpOptions http_options = options.http;
  http_options.encryption_fault = [&key_manager] { return key_manager.warning(); };
  FrontEnd front_end;
  http_options.client_cert_auth = options.client_cert_auth;
  if (options.enable_gateway) {
    http_options.gateway =
        gateway::make_handler(front_end.methods, runtime.metrics, runtime.digests);
  }
  front_end.http = http::make_handlers(runtime.logger, runtime.metrics, std::move(http_options));
  KEELSON_RETURN_IF_ERROR(make_front_end(options, runtime, front_end));
  // Everything after this may take minutes, and a liveness probe must not kill it.
  front_end.clients->start_http();
  if (front_end.metrics) front_end.metrics->start();
  KEELSON_RETURN_IF_ERROR(lifecycle.discover(options));
  return run_store(options, runtime, lifecycle, key_manager, front_end);
}

}  // namespace keelson::main
