#include "shim/config/warnings.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "absl/strings/str_join.h"
#include "api/base/duration_text.h"

namespace keelson::config {

namespace {

using namespace std::chrono_literals;

bool is_wildcard(const Url& url) {
  return !url.socket_file() && (url.host.empty() || url.host == "0.0.0.0" || url.host == "::");
}

bool is_loopback(const Url& url) {
  return is_loopback_host(url.host);
}

// Whether connections to `url` can arrive at `listener`. Names are not resolved, so a name matches
// any address.
bool may_reach(const Url& url, const Url& listener) {
  if (url.socket_file() || listener.socket_file()) return url.path == listener.path;
  if (url.port != listener.port && listener.port != "0") return false;
  if (is_wildcard(listener) || is_wildcard(url)) return true;
  if (url.host == "localhost" || listener.host == "localhost") {
    if (is_loopback(url) && is_loopback(listener)) return true;
  }
  return url.host == listener.host || (!is_ip(url.host) && url.host != "localhost");
}

// `side` is "client" or "peer".
void warn_about_scheme(const Url& url, const std::vector<Url>& listeners, const std::string& side,
                       std::vector<Note>& notes) {
  const Url* other = nullptr;
  for (const Url& listener : listeners) {
    if (!may_reach(url, listener)) continue;
    if (listener.tls() == url.tls()) return;
    other = &listener;
  }
  if (other == nullptr) return;
  notes.push_back(problem("an advertised " + side + " URL has another scheme than its listener",
                          {"url", url.text},
                          "Connections to it fail, because the server listens on " + other->text +
                              ". Use the same scheme in both."));
}

void warn_about_client_urls(const Config& config, std::vector<Note>& notes) {
  std::vector<Url> listeners = config.listen_client;
  listeners.insert(listeners.end(), config.listen_client_http.begin(),
                   config.listen_client_http.end());
  const bool only_local = std::ranges::all_of(
      listeners, [](const Url& url) { return url.socket_file() || is_loopback(url); });
  const bool is_default = !config.values.is_set("advertise-client-urls");
  const std::string advice =
      "Clients that use the member list, such as `etcdctl --cluster`, connect to it. Set "
      "--advertise-client-urls to a URL at which they reach " +
      absl::StrJoin(texts_of(listeners), " or ") + ".";
  for (const Url& url : config.advertise_client) {
    warn_about_scheme(url, listeners, "client", notes);
    if (std::ranges::none_of(listeners, [&](const Url& each) { return may_reach(url, each); })) {
      notes.push_back(problem("the server does not listen on an advertised client URL",
                              {"url", url.text}, advice));
      // A load balancer or a container's port mapping may forward it.
      notes.back().may_be_intended =
          !is_default && !only_local &&
          (!is_loopback(url) || std::ranges::any_of(listeners, is_wildcard));
    } else if (!only_local && (is_wildcard(url) || is_default)) {
      notes.push_back(
          problem("other machines cannot use an advertised client URL", {"url", url.text}, advice));
      notes.back().may_be_intended = true;
    }
  }
}

void warn_about_client_ca(const ClientTls& tls, const std::vector<Url>& listeners,
                          const std::string& prefix, std::vector<Note>& notes) {
  if (!tls.client_cert_auth || !tls.trusted_ca_file.empty()) return;
  if (std::ranges::none_of(listeners, &Url::tls)) return;
  notes.push_back(problem(
      "client certificates are required, but no CA is configured",
      {"flag", prefix + "client-cert-auth"},
      "Only certificates from the system's CAs are accepted. Set " + prefix + "trusted-ca-file."));
}

void warn_about_limits(const Config& config, std::vector<Note>& notes) {
  const Values& values = config.values;
  const auto warn = [&](const char* message, const std::string& flag, const char* advice) {
    notes.push_back(problem(message, {"flag", "--" + flag + "=" + values.text(flag)}, advice));
  };
  constexpr char kTooLow[] = "a limit is so low that ordinary requests will fail";
  constexpr char kAddUnit[] = "The value is in bytes. Raise it, or add a unit such as MiB or GB.";
  constexpr int64_t kSmallRequestBytes = 16 << 10, kSmallStoreBytes = 256 << 10;
  if (config.limits.max_request_bytes < kSmallRequestBytes)
    warn(kTooLow, "max-request-bytes", kAddUnit);
  for (const char* flag : {"quota-backend-bytes", "memory-limit-bytes"}) {
    const int64_t bytes = values.integer(flag);
    if (bytes > 0 && bytes < kSmallStoreBytes) warn(kTooLow, flag, kAddUnit);
  }
  if (config.limits.max_txn_ops == 0)
    warn(kTooLow, "max-txn-ops", "0 rejects every transaction. The default is 128.");
  if (config.limits.max_concurrent_streams <= 2) {
    warn(kTooLow, "max-concurrent-streams",
         "A client's watches and lease renewals each hold a stream, and its other requests wait "
         "for them. Raise it, or use 0 for the maximum.");
  }
  if (config.values.duration("grpc-keepalive-min-time") > 30s) {
    warn("the server disconnects clients that send keepalive pings at the usual rate",
         "grpc-keepalive-min-time", "kube-apiserver pings every 30s. The default is 5s.");
    notes.back().may_be_intended = true;
  }
  if (config.auto_compaction.revisions > 0 &&
      base::parse_duration(values.text("auto-compaction-retention"))) {
    warn("a duration in revision mode disables automatic compaction", "auto-compaction-retention",
         "As in etcd, each nanosecond counts as a revision. Give a number of revisions, or set "
         "--auto-compaction-mode=periodic.");
  }
  const base::Duration age = values.duration("backup-retention-age");
  if (!values.text("backup-url").empty() && age > 0s && age < 1h) {
    warn("restore points are kept for less than an hour", "backup-retention-age",
         age < 1min ? "In the configuration file, a number without a unit means nanoseconds. Give "
                      "a longer time with a unit, such as 30d."
                    : "The unit m means minutes, and a number without a unit in the configuration "
                      "file means nanoseconds. For months, use days, such as 180d.");
    notes.back().may_be_intended = true;
  }
  if (values.text("metrics") != "basic" && values.text("metrics") != "extensive")
    warn("an unknown metrics level is treated as basic", "metrics", "Use basic or extensive.");
}

}  // namespace

void warn_about_settings(const Config& config, std::vector<Note>& notes) {
  warn_about_client_urls(config, notes);
  warn_about_client_ca(config.tls, config.listen_client, "--", notes);
  if (base::traits(config.backend).raft) {
    for (const Url& url : config.advertise_peer) {
      // The default is unused once the member has data.
      if (config.values.is_set("initial-advertise-peer-urls"))
        warn_about_scheme(url, config.listen_peer, "peer", notes);
    }
    warn_about_client_ca(config.peer_tls, config.listen_peer, "--peer-", notes);
  }
  warn_about_limits(config, notes);
}

}  // namespace keelson::config
