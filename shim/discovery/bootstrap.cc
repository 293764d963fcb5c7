#include "shim/discovery/bootstrap.h"

#include <algorithm>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/status.h"
#include "shim/client/etcd_channel.h"
#include "shim/discovery/registry.h"
#include "shim/discovery/resolver.h"
#include "shim/discovery/srv.h"

namespace keelson::discovery {

namespace {

absl::StatusOr<model::Dial> make_dial(const config::Discovery& options, std::string endpoint) {
  if (options.tls && endpoint.find("://") == std::string::npos) endpoint = "https://" + endpoint;
  absl::StatusOr<client::Target> target =
      client::parse_target(endpoint, {options.ca_file, options.cert_file, options.key_file});
  if (!target.ok())
    return base::with_context("--discovery-endpoints: " + endpoint, target.status());
  target->server_name = options.server_name;
  target->verify = options.verify;
  target->connect_timeout = options.dial_timeout;
  target->credentials = {options.user, options.password};
  if (!target->credentials.can_log_in()) target->credentials.token = options.auth_token;
  return client::dial_to(*target);
}

absl::Status by_registry(config::Config& config, const LocalMember& self, base::Logger& logger) {
  const config::Discovery& options = config.discovery;
  RegistryOptions registry;
  registry.token = options.token;
  registry.request = options.request_timeout;
  registry.silence = options.keepalive_time + options.keepalive_timeout;
  for (const std::string& endpoint : options.endpoints) {
    KEELSON_ASSIGN_OR_RETURN(registry.endpoints.emplace_back(), make_dial(options, endpoint));
  }
  std::vector<std::string> urls = config::texts_of(config.advertise_peer);
  std::ranges::sort(urls);
  std::string entry;
  for (const std::string& url : urls) entry += (entry.empty() ? "" : ",") + config.name + "=" + url;
  const MemberId id = self.make_id(urls, options.token);
  base::Waiter waiter;
  const absl::StatusOr<std::string> members =
      Registry(std::move(registry), waiter, logger).join(base::hex_id(id.value()), entry);
  if (!members.ok()) {
    return {members.status().code(),
            "failed to join discovery cluster (" + base::error_text(members.status()) + ")"};
  }
  config.initial_cluster = *members;
  config.cluster_token = options.token;
  return absl::OkStatus();
}

absl::Status by_srv(config::Config& config, base::Logger& logger) {
  SrvQuestion query;
  query.domain = config.discovery.srv_domain;
  query.suffix = config.discovery.srv_suffix;
  query.name = config.name;
  query.peer_urls = config::texts_of(config.advertise_peer);
  KEELSON_ASSIGN_OR_RETURN(config.initial_cluster, cluster_by_srv(query, logger));
  // Without a private CA, the members' certificates must name the domain.
  if (config.initial_cluster.find("https://") != std::string::npos &&
      config.peer_tls.trusted_ca_file.empty()) {
    config.peer_tls.server_name = config.discovery.srv_domain;
  }
  return absl::OkStatus();
}

// A member whose first start was interrupted may have a log without entries. It bootstraps too, if
// the flags still yield the IDs in its log. Otherwise the log determines the members.
absl::Status set_members(const config::Config& config, const LocalMember& self,
                         base::Logger& logger, Bootstrap& out) {
  absl::StatusOr<bool> same = true;
  const auto is_own = [&](const std::vector<std::string>& urls) {
    if (!self.initialized) same = Resolver(logger).same_urls(urls, self.peer_urls);
    return same.value_or(false);
  };
  std::vector<config::InitialMember> members;
  std::string error = config::check_bootstrap(config, members, is_own);
  if (!same.ok()) error += " (" + base::error_text(same.status()) + ")";
  const bool joins = config.values.text("initial-cluster-state") == "existing";
  out.listed = members;
  if (self.initialized && (joins || !error.empty())) return absl::OkStatus();
  for (const config::InitialMember& member : members) {
    if (member.name == config.name && !self.initialized) out.peer_urls = member.peer_urls;
  }
  out.members = std::move(members);
  out.joins = joins;
  return base::to_status(error, absl::StatusCode::kInvalidArgument);
}

}  // namespace

absl::StatusOr<Bootstrap> bootstrap(config::Config config, const LocalMember& self,
                                    base::Logger& logger) {
  if (self.initialized && config.discovery.asked_for()) {
    KEELSON_LOG(logger, kWarn, "discovery is ignored since cluster already initialized");
  } else if (!config.discovery.endpoints.empty()) {
    KEELSON_RETURN_IF_ERROR(by_registry(config, self, logger));
  } else if (!config.discovery.srv_domain.empty()) {
    KEELSON_RETURN_IF_ERROR(by_srv(config, logger));
  }
  Bootstrap out;
  out.peer_urls = self.peer_urls;
  out.cluster_token = config.cluster_token;
  out.peer_server_name = config.peer_tls.server_name;
  KEELSON_RETURN_IF_ERROR(set_members(config, self, logger, out));
  return out;
}

}  // namespace keelson::discovery
