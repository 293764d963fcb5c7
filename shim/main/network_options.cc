#include "shim/main/network_options.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"

namespace keelson::main {

namespace {

// For files, listeners, peers and databases. Each I/O thread takes two more. With eight of those
// and a metrics listener, that is etcd's reserve of 150.
constexpr uint64_t kOwnDescriptors = 118;
constexpr uint64_t kMinConnections = 16;
constexpr uint32_t kMaxPort = 65535;

uint32_t port_of(const config::Url& url) {
  uint32_t port = 0;
  return url.port.empty() || absl::SimpleAtoi(url.port, &port) ? port : kMaxPort + 1;
}

// A listener on one address comes first, so that 0.0.0.0 beside it gets the rest.
std::vector<transport::Listen> wildcards_last(std::vector<transport::Listen> listeners) {
  std::ranges::stable_partition(listeners, [](const auto& each) { return each.host != "0.0.0.0"; });
  return listeners;
}

// Clients cannot take the connections of the metrics and console listeners.
uint64_t metrics_connections(const Startup& startup) {
  if (startup.config.listen_metrics.empty()) return 0;
  return std::clamp<uint64_t>(startup.descriptor_limit / 64, 8, 128);
}

// By default one for each core, unless their descriptors would be missed for connections.
uint64_t io_threads(const Startup& startup) {
  if (const uint64_t given = startup.flags().number("io-threads"); given != 0) return given;
  return std::clamp<uint64_t>(startup.descriptor_limit / 128, 1, os::usable_cores());
}

uint64_t client_connections(const Startup& startup) {
  const uint64_t reserved = kOwnDescriptors + 2 * io_threads(startup) +
                            metrics_connections(startup) + console_connections(startup);
  return std::max(startup.descriptor_limit, reserved + kMinConnections) - reserved;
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
  // A listener on all addresses is also reached on loopback.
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

void set_peer_tls(const config::Config& config, cluster::Options& out) {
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

cluster::CheckOptions check_options(const Startup& startup) {
  const config::Values& flags = startup.flags();
  cluster::CheckOptions out;
  out.data_at_start = startup.initialized && startup.config.gate("InitialCorruptCheck");
  out.downgrade_every = flags.duration("downgrade-check-time");
  out.upgrade_version = flags.boolean("upgrade-cluster-version");
  if (!startup.backend().raft) return out;
  out.data_every = flags.duration("corrupt-check-time");
  if (startup.config.gate("CompactHashCheck"))
    out.compactions_every = flags.duration("compact-hash-check-time");
  return out;
}

}  // namespace

uint64_t console_connections(const Startup& startup) {
  if (startup.config.listen_console.empty()) return 0;
  return std::clamp<uint64_t>(startup.descriptor_limit / 32, 8, 64);
}

absl::Status check_ports(const config::Config& config) {
  for (const auto* urls : {&config.listen_client, &config.listen_client_http,
                           &config.listen_metrics, &config.listen_console, &config.listen_peer}) {
    for (const config::Url& url : *urls) {
      if (port_of(url) > kMaxPort)
        return absl::InvalidArgumentError("invalid port in " + url.text + "; expected 0 to 65535");
    }
  }
  return absl::OkStatus();
}

std::vector<transport::Listen> http_listeners(const std::vector<config::Url>& urls) {
  std::vector<transport::Listen> out;
  for (const config::Url& url : urls) {
    transport::Listen& listen = out.emplace_back();
    listen.host = url.host;
    if (!url.socket_file()) listen.port = static_cast<uint16_t>(port_of(url));
    listen.tls = url.tls();
    listen.unix_path = url.path;
    listen.grpc = false;
    listen.http = true;
  }
  return out;
}

std::vector<transport::Listen> client_listeners(const config::Config& config) {
  std::vector<transport::Listen> out = http_listeners(config.listen_client);
  const std::vector<transport::Listen> http = http_listeners(config.listen_client_http);
  for (transport::Listen& listen : out) {
    listen.grpc = true;
    listen.http = http.empty();
    listen.owner_only = config.values.is_set("listen-address");  // as in kine; etcd uses the umask
  }
  out.insert(out.end(), http.begin(), http.end());
  return wildcards_last(std::move(out));
}

std::vector<transport::Listen> metrics_listeners(const config::Config& config) {
  return wildcards_last(http_listeners(config.listen_metrics));
}

transport::TlsOptions client_tls(const config::Config& config) {
  transport::TlsOptions out;
  set_tls(config.tls, out);
  set_self_signed(config.tls, config.data_dir + "/fixtures/client",
                  {&config.listen_client, &config.listen_client_http, &config.listen_metrics,
                   &config.listen_console, &config.advertise_client},
                  out);
  return out;
}

transport::ServerOptions server_options(const Startup& startup) {
  const config::Values& flags = startup.flags();
  transport::ServerOptions out;
  out.io_threads = static_cast<int>(io_threads(startup));
  out.max_message_bytes = startup.config.limits.max_message_bytes();
  out.max_concurrent_streams = startup.config.limits.max_concurrent_streams;
  out.reuse_address = flags.boolean("socket-reuse-address");
  out.reuse_port = flags.boolean("socket-reuse-port");
  out.keepalive_min_time = flags.duration("grpc-keepalive-min-time");
  out.keepalive_interval = flags.duration("grpc-keepalive-interval");
  out.keepalive_timeout = flags.duration("grpc-keepalive-timeout");
  out.timed_calls = flags.text("metrics") == "extensive";
  out.max_connections = client_connections(startup);
  return out;
}

transport::ServerOptions metrics_server_options(const Startup& startup) {
  transport::ServerOptions out = server_options(startup);
  out.io_threads = 1;
  out.max_connections = metrics_connections(startup);
  return out;
}

cluster::Options cluster_options(const Startup& startup) {
  const config::Config& config = startup.config;
  const config::Values& flags = startup.flags();
  cluster::Options out;
  out.name = config.name;
  out.peer_urls = startup.peer_urls;
  out.initial_members = startup.initial_members;
  out.data_dir = config.data_dir;
  out.initialized = startup.initialized;
  out.force_ignores_peers = flags.boolean("force-new-cluster-ignore-peers");
  out.has_encryption_config = !flags.text("encryption-config").empty();
  out.max_learners = flags.number("max-learners");
  out.election_timeout = config.election_timeout;
  out.checks = check_options(startup);
  out.transport = server_options(startup);
  out.peer_listeners = http_listeners(config.listen_peer);
  out.listen_peer_urls = config::texts_of(config.listen_peer);
  set_peer_tls(config, out);
  if (config.gate("SetMemberLocalAddr"))
    out.local_address = config::first_routable_ip(config.advertise_peer);
  out.io_timeouts = {flags.duration("raft-read-timeout"), flags.duration("raft-write-timeout")};
  return out;
}

}  // namespace keelson::main
