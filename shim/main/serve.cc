#include "shim/main/serve.h"

#include <unistd.h>

#include <functional>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "api/base/bytes.h"
#include "api/base/status.h"
#include "api/base/url.h"
#include "api/base/waiter.h"
#include "backends/native/database/checkpoint_file.h"
#include "backends/native/startup/bootstrap.h"
#include "backends/state/store/make_store.h"
#include "backends/storage/crypt/envelope/encrypted_snapshot.h"
#include "backends/storage/crypt/keys/control.h"
#include "shim/auth/authenticator.h"
#include "shim/client/kms_connector.h"
#include "shim/cluster/join.h"
#include "shim/cluster/monitor.h"
#include "shim/cluster/peer_server.h"
#include "shim/concurrency/services.h"
#include "shim/gateway/gateway.h"
#include "shim/main/locate_store.h"
#include "shim/main/make_log.h"
#include "shim/main/make_server.h"
#include "shim/main/member_options.h"
#include "shim/main/network_options.h"
#include "shim/main/operations.h"
#include "shim/main/options.h"
#include "shim/main/process_metrics.h"
#include "shim/main/start_check.h"
#include "shim/main/start_warnings.h"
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

struct StoreHooks {
  crypt::KeyManager& key_manager;
  cluster::PeerServer* peers;  // null without Raft
  auth::Authenticator& authenticator;
  quota::Quotas& quotas;
};

// Adds what connects the store to other modules.
store::StoreOptions wired_store_options(const Startup& startup, const Runtime& runtime,
                                        const StoreHooks& hooks) {
  crypt::KeyManager& key_manager = hooks.key_manager;
  store::StoreOptions out = store_options(startup, runtime.random);
  out.members = member_options(startup, runtime, hooks.peers);
  out.heap = &os::process_heap();
  out.simple_tokens = hooks.authenticator.simple_tokens();
  out.invalid_auth_token = hooks.authenticator.has_invalid_options();
  if (hooks.quotas.enabled()) out.prefix_quotas = &hooks.quotas;
  out.write_snapshot = native::give_checkpoint;
  if (key_manager.configured()) {
    out.gate = [&key_manager](std::string_view key) { return key_manager.check_writable(key); };
  }
  if (key_manager.configured() && startup.flags().boolean("encryption-seal-snapshots")) {
    out.write_snapshot = [&key_manager](const auto& source, auto& taker) {
      return write_encrypted_snapshot(key_manager, source, taker);
    };
  }
  // Nothing may be applied or answered any more, and the thread that says so cannot end the rest.
  out.fatal = [&logger = runtime.logger](const std::string& sentence) {
    KEELSON_LOG(logger, kFatal, "failed to apply the log; exiting", {"error", sentence});
    _exit(1);
  };
  return out;
}

auth::Options auth_options(const config::Values& flags) {
  return {flags.text("auth-token"), std::chrono::seconds(flags.integer("auth-token-ttl")),
          static_cast<int>(flags.number("bcrypt-cost")), flags.boolean("client-cert-auth")};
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
                      const Startup& startup, const Runtime& runtime) {
  rpc::add_reflection_methods(table, context);
  const config::Values& flags = startup.flags();
  table = tracing::with_slow_request_log(table, flags.duration("warning-unary-request-duration"),
                                         runtime);
  if (!flags.boolean("enable-distributed-tracing")) return;
  const std::vector<std::string> urls = startup.client_urls();
  table = tracing::with_tracing(
      table,
      {flags.text("distributed-tracing-address"), flags.text("distributed-tracing-service-name"),
       flags.text("distributed-tracing-instance-id"),
       flags.integer("distributed-tracing-sampling-rate"), urls.empty() ? "" : urls.front()},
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
absl::Status make_front_end(const Startup& startup, const Runtime& runtime, FrontEnd& out) {
  static const transport::MethodTable kNoMethods;
  KEELSON_LOG(runtime.logger, kInfo, "configuring client listeners",
              {"listen-client-urls", config::texts_of(startup.config.listen_client)});
  transport::TlsOptions tls = client_tls(startup.config);
  KEELSON_RETURN_IF_ERROR(base::to_status(
      transport::provide_self_signed(tls, runtime.files, runtime.clock, runtime.logger)));
  out.clients = make_client_server(startup, runtime, out.methods, out.http);
  KEELSON_RETURN_IF_ERROR(listen_all(*out.clients, client_listeners(startup.config), tls));
  if (metrics_listeners(startup.config).empty()) return absl::OkStatus();
  out.metrics = transport::Server::make(metrics_server_options(startup),
                                        {kNoMethods, out.http.metrics, runtime.threads,
                                         runtime.clock, runtime.logger, runtime.metrics});
  return listen_all(*out.metrics, metrics_listeners(startup.config), tls);
}

// `port` is the one that was taken, also where the address asked for any.
std::string address_of(const transport::Listen& listener, uint16_t port) {
  if (!listener.unix_path.empty()) return listener.unix_path;
  return base::join_host_port(listener.host, port);
}

void log_serving(const Startup& startup, const transport::Server& clients, base::Logger& logger) {
  std::vector<uint16_t> ports = clients.ports();
  const std::vector<transport::Listen> listeners = client_listeners(startup.config);
  for (size_t i = 0; i < ports.size(); ++i) {
    const transport::Listen& listener = listeners[i];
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
  for (const std::string& url : config::texts_of(startup.config.listen_metrics)) {
    KEELSON_LOG(logger, kInfo, "serving metrics", {"address", url});
  }
  KEELSON_LOG(logger, kInfo, "grpc service status changed", {"service", ""}, {"status", "SERVING"});
}

void log_member(const Startup& startup, store::RunningStore& store, base::Logger& logger) {
  model::Cluster& cluster = store.cluster();
  std::string cluster_id = base::hex_id(cluster.cluster_id().value());
  std::string member_id = base::hex_id(cluster.local_id().value());
  KEELSON_LOG(logger, kInfo, "published local member to cluster through raft",
              {"local-member-id", member_id}, {"local-member-attributes", startup.config.name},
              {"cluster-id", cluster_id}, {"client-urls", startup.client_urls()});
  KEELSON_LOG(logger, kInfo, "set initial cluster version",
              {"cluster-version", cluster.cluster_version()});
}

void log_closing(const char* message, const Startup& startup, base::Logger& logger) {
  KEELSON_LOG(logger, kInfo, message, {"name", startup.config.name},
              {"data-dir", startup.config.data_dir}, {"advertise-peer-urls", startup.peer_urls},
              {"advertise-client-urls", startup.client_urls()});
}

struct Backend {
  backends::Log& log;
  store::RunningStore& store;
  concurrency::Services& locks;
  const auth::Authenticator& authenticator;
  cluster::Monitor& monitor;
  Operations& operations;
  StartCheck& check;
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
absl::Status run_front_end(const Startup& startup, const Runtime& runtime,
                           const Lifecycle& lifecycle, const Backend& backend,
                           FrontEnd& front_end) {
  store::RunningStore& store = backend.store;
  // etcd's own limit for a graceful end: that of a request.
  const base::Duration timeout = base::request_timeout(startup.config.election_timeout);
  while (!store.wait_ready(kReadyTimeout)) {
    if (!startup.backend().raft) {
      return absl::DeadlineExceededError(
          "timed out publishing the member attributes; check that the database accepts writes");
    }
    KEELSON_LOG(runtime.logger, kWarn,
                "waiting for a leader; check that a quorum of members is running and reachable");
  }
  KEELSON_RETURN_IF_ERROR(backend.monitor.compare_at_start());
  // The backups are of the quorum's data, and a restore is not the remedy for one odd member.
  if (!store.store().differs_from_quorum())
    KEELSON_RETURN_IF_ERROR(
        backend.check.check_backups(backend.operations.backups(), store.store()));
  backend.operations.backups().start();
  log_member(startup, store, runtime.logger);
  add_member_metrics(store.cluster(), runtime.metrics);
  lifecycle.before_ready();
  front_end.http.on_ready(store.store(), store.cluster());
  front_end.clients->start();
  log_serving(startup, *front_end.clients, runtime.logger);
  report_ready_until_stop(runtime, lifecycle, backend.authenticator);
  log_closing("closing etcd server", startup, runtime.logger);
  backend.locks.stop();
  transfer_leadership(backend.log, timeout);
  front_end.drain(timeout);
  return absl::OkStatus();
}

// Recovers the store, with the cluster's checks before and after. `peers` may be null.
absl::Status start_store(const Startup& startup, const Runtime& runtime, store::RunningStore& store,
                         const cluster::PeerServer* peers) {
  if (peers != nullptr && !startup.initialized && !startup.joins) {
    const native::Metadata self =
        native::plan_bootstrap(native_options(startup), runtime.digests).metadata;
    KEELSON_RETURN_IF_ERROR(cluster::await_bootstrap(cluster_options(startup), runtime, *peers,
                                                     {self.cluster, self.member}));
  }
  const absl::Status started = store.start();
  // A failed corruption check explains more than the missing network that follows from it.
  if (peers != nullptr) KEELSON_RETURN_IF_ERROR(peers->data_status());
  KEELSON_RETURN_IF_ERROR(started);
  KEELSON_RETURN_IF_ERROR(cluster::check_cluster_version(store.cluster().cluster_version()));
  KEELSON_LOG(runtime.logger, kInfo, "kvstore restored",
              {"current-rev", store.store().published_revision()});
  return absl::OkStatus();
}

// `peers` is null without Raft.
PeerHooks peer_hooks(cluster::PeerServer* peers) {
  if (peers == nullptr) return {};
  return {std::bind_front(&cluster::PeerServer::connect, peers),
          std::bind_front(&cluster::PeerServer::check_force, peers)};
}

// Starts the store behind a front end that serves probes already, and stops both.
absl::Status run_store(Startup& startup, const Runtime& runtime, const Lifecycle& lifecycle,
                       crypt::KeyManager& key_manager, FrontEnd& front_end) {
  StartCheck check(startup, runtime);
  KEELSON_RETURN_IF_ERROR(check.check_directory());
  startup.admit_database = std::bind_front(&StartCheck::check_database, &check);
  startup.may_remember_database = std::bind_front(&StartCheck::may_remember_database, &check);
  cluster::Options member = cluster_options(startup);
  member.encrypts = [&key_manager] { return key_manager.keys()->encrypts(); };
  auth::Authenticator authenticator(auth_options(startup.flags()), runtime);
  std::unique_ptr<cluster::PeerServer> peers;
  if (startup.backend().raft) peers = std::make_unique<cluster::PeerServer>(member, runtime);
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<backends::Log> log,
                           make_log(startup, runtime, key_manager, peer_hooks(peers.get())));
  scheduler::Scheduler scheduler(scheduler_options(startup), runtime);
  quota::Quotas quotas(
      {startup.flags().text("quota-config"), startup.flags().boolean("quota-metrics-by-rule")},
      runtime);
  auto store = store::make_store(
      wired_store_options(startup, runtime, {key_manager, peers.get(), authenticator, quotas}),
      {*log, runtime.clock, runtime.threads, runtime.logger, runtime.metrics});
  authenticator.set_store(store->store());
  if (peers)
    peers->set_store(*store, std::bind_front(&auth::Authenticator::require_root, &authenticator));
  watch::Hub hub({store->store(), store->cluster(), runtime.clock, runtime.random, runtime.metrics},
                 hub_options(startup));
  LeaderSink leader_sink(authenticator);
  EventSinks sinks;
  sinks.add(hub);
  sinks.add(leader_sink);
  store->set_event_sink(&sinks);
  rpc::ServiceContext context{store->store(), store->cluster(), startup.config.limits,
                              runtime.clock,  runtime.logger,   runtime.metrics,
                              runtime.digests};
  context.authenticator = &authenticator;
  if (startup.flags().boolean("fair-scheduling")) context.scheduler = &scheduler;
  if (startup.flags().is_set("emulated-etcd-version"))
    context.status_version = startup.flags().text("emulated-etcd-version");
  crypt::Control encryption(key_manager, runtime.threads, runtime.clock,
                            startup.encryption_warning);
  add_methods(front_end.methods, context, hub, encryption);
  concurrency::Services locks(front_end.methods, context, hub, runtime.threads);
  Operations operations({startup, runtime, *log, *store, sinks, hub, authenticator, key_manager,
                         encryption, quotas, context, front_end.methods});
  complete_methods(front_end.methods, context, startup, runtime);
  // Handlers and metrics refer to everything above, so the servers end first.
  const absl::Cleanup close_front_end = [&] {
    operations.stop();
    authenticator.stop();
    front_end.clients.reset();
    front_end.metrics.reset();
    store->stop();  // after a failed start it may still be calling the sinks
  };
  KEELSON_RETURN_IF_ERROR(operations.open());
  KEELSON_RETURN_IF_ERROR(start_store(startup, runtime, *store, peers.get()));
  hub.start(runtime.threads);
  key_manager.start(runtime.threads);
  operations.start();
  auto monitor = std::make_unique<cluster::Monitor>(member, runtime, *store, peers.get(), hub);
  const Backend backend{*log, *store, locks, authenticator, *monitor, operations, check};
  absl::Status status = run_front_end(startup, runtime, lifecycle, backend, front_end);
  monitor.reset();
  operations.stop();
  authenticator.stop();
  encryption.stop();
  scheduler.stop();
  hub.stop();
  store->stop();
  key_manager.stop();
  if (status.ok()) log_closing("closed etcd server", startup, runtime.logger);
  return status;
}

// A failure is not fatal, because earlier releases started with the flag whatever the limit.
void lock_memory(base::Logger& logger) {
  const absl::Status status = os::lock_all_memory();
  if (status.ok()) return;
  KEELSON_LOG(logger, kWarn, "cannot lock memory; grant CAP_IPC_LOCK or set LimitMEMLOCK=infinity",
              {"error", base::error_text(status)});
}

}  // namespace

absl::Status serve(Startup startup, const Runtime& runtime, const Lifecycle& lifecycle) {
  KEELSON_RETURN_IF_ERROR(locate_store(startup, runtime));
  warn_about_settings(startup, runtime);
  if (startup.flags().boolean("memory-mlock")) lock_memory(runtime.logger);
  client::KmsConnector kms;
  crypt::KeyManager key_manager(
      {.file = startup.flags().text("encryption-config"),
       .storage_prefix = startup.flags().text("encryption-prefix")},
      {runtime.files, runtime.digests, runtime.clock, runtime.logger, runtime.metrics, &kms});
  http::HttpOptions http_options;
  http_options.cors = startup.flags().list("cors");
  http_options.host_whitelist = startup.flags().list("host-whitelist");
  http_options.vars = process_vars;
  http_options.encryption_fault = [&key_manager] { return key_manager.warning(); };
  FrontEnd front_end;
  http_options.client_cert_auth = startup.flags().boolean("client-cert-auth");
  if (startup.flags().boolean("enable-grpc-gateway")) {
    http_options.gateway = gateway::make_handler(front_end.methods, runtime.metrics,
                                                 runtime.digests, runtime.threads, runtime.clock);
  }
  front_end.http = http::make_handlers(runtime.logger, runtime.metrics, std::move(http_options));
  KEELSON_RETURN_IF_ERROR(make_front_end(startup, runtime, front_end));
  // Everything after this may take minutes, and a liveness probe must not kill it.
  front_end.clients->start_http();
  if (front_end.metrics) front_end.metrics->start();
  KEELSON_RETURN_IF_ERROR(lifecycle.discover(startup));
  return run_store(startup, runtime, lifecycle, key_manager, front_end);
}

}  // namespace keelson::main
