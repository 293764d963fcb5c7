#include "shim/config/discovery.h"

#include <algorithm>

namespace keelson::config {

namespace {

void read_registry(const Values& values, Discovery& out) {
  out.token = values.text("discovery-token");
  out.endpoints = values.list("discovery-endpoints");
  out.dial_timeout = values.duration("discovery-dial-timeout");
  out.request_timeout = values.duration("discovery-request-timeout");
  out.keepalive_time = values.duration("discovery-keepalive-time");
  out.keepalive_timeout = values.duration("discovery-keepalive-timeout");
  out.ca_file = values.text("discovery-cacert");
  out.cert_file = values.text("discovery-cert");
  out.key_file = values.text("discovery-key");
  out.server_name = values.text("yaml:discovery-secure.server-name");
  out.verify = !values.boolean("discovery-insecure-skip-tls-verify");
  // As etcd's client: whoever names a file means TLS.
  out.tls = !values.boolean("discovery-insecure-transport") || !out.verify ||
            !(out.ca_file + out.cert_file + out.key_file + out.server_name).empty();
  out.user = values.text("discovery-user");
  out.password = values.text("discovery-password");
  out.auth_token = values.text("yaml:discovery-auth.token");
  const size_t colon = out.user.find(':');
  if (!out.password.empty() || colon == std::string::npos) return;
  out.password = out.user.substr(colon + 1);
  out.user.resize(colon);
}

}  // namespace

std::string read_discovery(const Values& values, Discovery& out) {
  out.srv_domain = values.text("discovery-srv");
  out.srv_suffix = values.text("discovery-srv-name");
  read_registry(values, out);
  const bool named = values.is_set("initial-cluster") && !values.text("initial-cluster").empty();
  const int ways =
      (named ? 1 : 0) + (out.srv_domain.empty() ? 0 : 1) + (out.endpoints.empty() ? 0 : 1);
  if (ways > 1) {
    return "multiple discovery or bootstrap flags are set. Choose one of \"initial-cluster\", "
           "\"discovery-endpoints\" or \"discovery-srv\"";
  }
  if (out.token.empty() != out.endpoints.empty()) {
    return "both --discovery-token and --discovery-endpoints must be set";
  }
  if (std::ranges::find(out.endpoints, "") != out.endpoints.end()) {
    return "--discovery-endpoints must not contain empty endpoints";
  }
  if (out.asked_for() && !base::traits(values.backend()).raft) {
    return "--discovery-* flags require --backend=native; other backends do not form Raft clusters";
  }
  if (out.asked_for() && values.text("initial-cluster-state") == "existing") {
    return "--discovery-* flags cannot be used with --initial-cluster-state=existing; use "
           "--initial-cluster to join an existing cluster";
  }
  return "";
}

}  // namespace keelson::config
