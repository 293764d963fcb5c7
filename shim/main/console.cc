#include "shim/main/console.h"

#include <string>
#include <utility>

#include "api/base/status.h"
#include "api/kubernetes/keys.h"
#include "backends/transfer/objects/open.h"
#include "shim/config/console_access.h"
#include "shim/console/console.h"
#include "shim/main/network_options.h"
#include "shim/main/restore_command.h"
#include "shim/os/process.h"
#include "shim/transport/tls/self_signed.h"

namespace keelson::main {

namespace {

console::Trust trust_of(const config::Url& url, const config::ClientTls& tls) {
  if (config::is_local(url)) return console::Trust::kLoopback;
  return config::demands_certificate(url, tls) ? console::Trust::kClientCertificate
                                               : console::Trust::kNone;
}

transport::Listen console_listener(const config::Url& url, const config::Config& config) {
  transport::Listen out = http_listeners({url}).front();
  out.owner_only = !config::client_port_is_open(config);
  return out;
}

console::HostCheck console_hosts(const Startup& startup) {
  const config::Config& config = startup.config;
  std::vector<std::string> addresses = startup.flags().list("host-whitelist");
  for (const auto* urls :
       {&config.listen_console, &config.listen_client, &config.advertise_client}) {
    for (const config::Url& url : *urls) addresses.push_back(url.text);
  }
  addresses.insert(addresses.end(), startup.peer_urls.begin(), startup.peer_urls.end());
  return console::HostCheck(addresses);
}

transport::ServerOptions console_server_options(const Startup& startup) {
  transport::ServerOptions options = server_options(startup);
  options.io_threads = 1;
  options.max_connections = console_connections(startup);
  options.max_concurrent_streams = 32;
  options.max_message_bytes = 4096;  // the only body is a login
  options.max_held_bytes = 16 << 20;
  options.max_unsent_each = 16 << 20;
  options.max_unsent_bytes = 64 << 20;
  options.idle_http_timeout = std::chrono::minutes(2);
  return options;
}

// A member that has just joined replays the log from a time when auth may have been disabled. One
// that restarts must not wait for a leader, because that is when operators need the console.
bool knows_auth_state(const Startup& startup, store::RunningStore& store) {
  if (store.wait_ready(base::Duration(0))) return true;
  const model::StoreStatus status = store.store().status();
  return (startup.initialized || !startup.backend().raft) && status.applied >= status.committed;
}

console::UndoSettings undo_settings(const Components& components) {
  const config::Values& flags = components.startup.flags();
  return {kubernetes::storage_root(flags.text("encryption-prefix")), undo_flags(components.startup),
          [url = flags.text("backup-url"), &runtime = components.runtime] {
            return objects::open_store(url, runtime, os::find_variable);
          }};
}

}  // namespace

Console::Console(const Components& components, Diagnostics& diagnostics, model::Backups& backups)
    : components_(components) {
  const Startup& startup = components.startup;
  if (startup.config.listen_console.empty()) return;
  store::RunningStore& store = components.store;
  console_ = console::Console::make(
      {components.runtime, store.store(), store.cluster(), components.authenticator, components.hub,
       components.key_manager, components.encryption, backups, diagnostics.reports(),
       [&startup, &store] { return knows_auth_state(startup, store); }, startup.config.name,
       startup.config.backend, startup.quota_bytes(), startup.memory.data,
       undo_settings(components), os::process_figures().start_time_seconds},
      console_hosts(startup));
}

Console::~Console() = default;

absl::Status Console::listen() {
  static const transport::MethodTable kNoConsoleMethods;
  if (!console_) return absl::OkStatus();
  const Startup& startup = components_.startup;
  const Runtime& runtime = components_.runtime;
  transport::TlsOptions tls = client_tls(startup.config);
  KEELSON_RETURN_IF_ERROR(base::to_status(
      transport::provide_self_signed(tls, runtime.files, runtime.clock, runtime.logger)));
  using enum console::Trust;
  for (const console::Trust trust : {kLoopback, kClientCertificate, kNone}) {
    std::unique_ptr<transport::Server> server;
    for (const config::Url& url : startup.config.listen_console) {
      if (trust_of(url, startup.config.tls) != trust) continue;
      if (!server) {
        server =
            transport::Server::make(console_server_options(startup),
                                    {kNoConsoleMethods, console_->handler(trust), runtime.threads,
                                     runtime.clock, runtime.logger, runtime.metrics});
      }
      KEELSON_RETURN_IF_ERROR(base::with_context(
          "--listen-console-urls",
          base::to_status(server->listen(console_listener(url, startup.config), tls))));
    }
    if (server) servers_.push_back(std::move(server));
  }
  for (const auto& server : servers_) server->start();
  return absl::OkStatus();
}

void Console::start() {
  if (!console_) return;
  console_->start();
  const Startup& startup = components_.startup;
  for (const config::Url& url : startup.config.listen_console) {
    KEELSON_LOG(components_.runtime.logger, kInfo, "serving the console", {"address", url.text});
    if (trust_of(url, startup.config.tls) != console::Trust::kNone) continue;
    KEELSON_LOG(components_.runtime.logger, kInfo,
                "without --trusted-ca-file, this console admits nobody unless auth is enabled",
                {"address", url.text});
  }
}

void Console::stop() {
  if (console_) console_->stop();
  for (const auto& server : servers_) server->drain(base::Duration(0));
  servers_.clear();
}

}  // namespace keelson::main
