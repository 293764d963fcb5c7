#include "shim/main/discover.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "api/base/bytes.h"
#include "api/base/status.h"
#include "api/base/wire.h"
#include "backends/native/member_id.h"
#include "shim/client/channel.h"
#include "shim/client/client_target.h"
#include "shim/discovery/registry.h"
#include "shim/discovery/resolver.h"
#include "shim/discovery/srv.h"

namespace keelson::main {

namespace {

namespace wire = base::wire;

// AuthenticateRequest{name 1, password 2}; AuthenticateResponse{token 2}.
std::string log_in(const config::Discovery& options, base::Duration patience,
                   transport::ClientTarget& target) {
  std::unique_ptr<follow::Channel> channel;
  std::string wrong = dial_to(target)(patience, channel);
  if (!wrong.empty()) return wrong;
  std::string request;
  wire::append_bytes(request, 1, options.user);
  wire::append_bytes(request, 2, options.password);
  const follow::Outcome outcome =
      channel->call("/etcdserverpb.Auth/Authenticate", {&request, 1}, [&](std::string_view answer) {
        wire::Reader reader(answer);
        while (reader.next()) {
          if (reader.field() == 2) target.token = reader.bytes();
        }
        return reader.ok();
      });
  return outcome.ok() ? "" : outcome.text;
}

std::string make_dial(const config::Discovery& options, std::string endpoint, follow::Dial& out) {
  if (options.tls && endpoint.find("://") == std::string::npos) endpoint = "https://" + endpoint;
  transport::ClientTarget target;
  const std::string wrong =
      parse_target(endpoint, {options.ca_file, options.cert_file, options.key_file}, target);
  if (!wrong.empty()) return "--discovery-endpoints: " + endpoint + ": " + wrong;
  target.server_name = options.server_name;
  target.verify = options.verify;
  target.connect_within = options.dial_timeout;
  target.token = options.auth_token;
  out = [options, target](base::Duration patience, std::unique_ptr<follow::Channel>& channel) {
    transport::ClientTarget known = target;
    // As etcd's client: a user without a password is nobody.
    if (!options.user.empty() && !options.password.empty()) {
      std::string refused = log_in(options, patience, known);
      if (!refused.empty()) return refused;
    }
    return dial_to(known)(patience, channel);
  };
  return "";
}

std::string by_registry(config::Config& config, base::Digests& digests, base::Logger& logger) {
  const config::Discovery& options = config.discovery;
  discovery::RegistryOptions registry;
  registry.token = options.token;
  registry.request = options.request_timeout;
  registry.silence = options.keepalive_time + options.keepalive_timeout;
  for (const std::string& endpoint : options.endpoints) {
    registry.endpoints.emplace_back();
    std::string wrong = make_dial(options, endpoint, registry.endpoints.back());
    if (!wrong.empty()) return wrong;
  }
  std::vector<std::string> urls = config::texts_of(config.advertise_peer);
  std::ranges::sort(urls);
  std::string self, cluster;
  for (const std::string& url : urls) {
    self += (self.empty() ? "" : ",") + config.name + "=" + url;
  }
  const MemberId id = native::bootstrap_member_id(urls, options.token, digests);
  cluster::Waiter waiter;
  const std::string wrong = discovery::Registry(std::move(registry), waiter, logger)
                                .join(base::hex_id(id.value()), self, cluster);
  if (!wrong.empty()) return "failed to join discovery cluster (" + wrong + ")";
  config.initial_cluster = std::move(cluster);
  config.cluster_token = options.token;
  return "";
}

std::string by_srv(config::Config& config, base::Logger& logger) {
  discovery::SrvQuestion question;
  question.domain = config.discovery.srv_domain;
  question.suffix = config.discovery.srv_suffix;
  question.name = config.name;
  question.peer_urls = config::texts_of(config.advertise_peer);
  std::string cluster;
  std::string wrong = discovery::cluster_by_srv(question, logger, cluster);
  if (!wrong.empty()) return wrong;
  // Then the members' certificates are for the domain.
  if (cluster.find("https://") != cluster.npos && config.peer_tls.trusted_ca_file.empty()) {
    config.peer_tls.server_name = config.discovery.srv_domain;
  }
  config.initial_cluster = std::move(cluster);
  return "";
}

// A member whose first start was cut short may have a log without an entry yet: it bootstraps too,
// if the flags still give the IDs in its log. Otherwise the log says who the members are.
absl::Status set_founders(const config::Config& config, base::Logger& logger, ServeOptions& out) {
  absl::StatusOr<bool> same = true;
  const auto is_own = [&](const std::vector<std::string>& urls) {
    if (!out.initialized) same = discovery::Resolver(logger).same_urls(urls, out.peer_urls);
    return same.value_or(false);
  };
  std::vector<config::InitialMember> members;
  std::string error = config::check_bootstrap(config, members, is_own);
  if (!same.ok()) error += " (" + base::error_text(same.status()) + ")";
  const bool joins = config.values.text("initial-cluster-state") == "existing";
  if (out.initialized && (joins || !error.empty())) return absl::OkStatus();
  for (config::InitialMember& member : members) {
    if (member.name == config.name && !out.initialized) out.peer_urls = member.peer_urls;
    out.founders.push_back({{}, std::move(member.name), std::move(member.peer_urls), {}, false});
  }
  out.joins = joins;
  return base::to_status(error, absl::StatusCode::kInvalidArgument);
}

}  // namespace

absl::Status discover(config::Config config, base::Digests& digests, base::Logger& logger,
                      ServeOptions& out) {
  std::string error;
  if (out.initialized && config.discovery.asked_for()) {
    KEELSON_LOG(logger, kWarn, "discovery is ignored since cluster already initialized");
  } else if (!config.discovery.endpoints.empty()) {
    error = by_registry(config, digests, logger);
  } else if (!config.discovery.srv_domain.empty()) {
    error = by_srv(config, logger);
  }
  if (!error.empty()) return absl::UnavailableError(error);
  out.cluster_token = config.cluster_token;
  out.peer_client_tls.server_name = config.peer_tls.server_name;
  return set_founders(config, logger, out);
}

}  // namespace keelson::main
