#include "shim/config/kine.h"

#include <algorithm>

#include "api/base/status.h"
#include "shim/config/store_url.h"
#include "shim/config/text.h"

namespace keelson::config {

namespace {

// etcd's flags that kine has too.
constexpr std::string_view kShared[] = {"cert-file", "key-file", "trusted-ca-file", "log-format",
                                        "watch-progress-notify-interval"};

std::string put(Values& values, std::string_view name, const std::string& text) {
  return values.set(find_flag(name), text);
}

std::string check_conflicts(const Values& values) {
  constexpr std::pair<std::string_view, std::string_view> kPairs[] = {
      {"endpoint", "backend"},
      {"endpoint", "backend-url"},
      {"listen-address", "listen-client-urls"},
      {"metrics-bind-address", "listen-metrics-urls"},
      {"datastore-max-open-connections", "backend-max-connections"},
      {"ca-file", "backend-ca-file"},
      {"cert-file", "backend-cert-file"},
      {"key-file", "backend-key-file"},
      {"debug", "log-level"},
      {"compact-interval", "auto-compaction-retention"},
  };
  for (const auto& [theirs, ours] : kPairs) {
    if (values.is_set(theirs) && values.is_set(ours)) {
      return "--" + std::string(theirs) + " and --" + std::string(ours) +
             " configure the same setting; set only one";
    }
  }
  return "";
}

// read_backend() parses the URL again, once the data directory is known.
std::string read_endpoint(Values& values) {
  const std::string text = values.text("endpoint");
  const absl::StatusOr<StoreUrl> url = parse_store_url(text, "");
  if (absl::IsNotFound(url.status())) {
    return "--endpoint must be postgres://user:password@host:port/database, mysql://..., sqlite or "
           "sqlite://path";
  }
  if (absl::IsUnimplemented(url.status())) {
    return "--endpoint=" + base::error_text(url.status()) +
           "; use postgres://, mysql:// or sqlite://";
  }
  if (!url.ok()) return "--endpoint: " + base::error_text(url.status());
  std::string error = put(values, "backend", base::traits(url->backend).name);
  return !error.empty() || !base::traits(url->backend).sql ? error
                                                           : put(values, "backend-url", text);
}

// What kine calls a certificate is the database's; etcd's clients see the other pair.
std::string move_certificates(Values& values) {
  constexpr std::pair<std::string_view, std::string_view> kMoves[] = {
      {"ca-file", "backend-ca-file"},
      {"cert-file", "backend-cert-file"},
      {"key-file", "backend-key-file"}};
  for (const auto& [theirs, ours] : kMoves) {
    if (!values.is_set(theirs)) continue;
    if (!base::traits(values.backend()).remote) {
      return "--" + std::string(theirs) +
             " applies to the database connection when --endpoint is set, and requires PostgreSQL "
             "or MySQL; to serve clients over TLS, use "
             "--server-cert-file and --server-key-file";
    }
    put(values, ours, values.text(theirs));
    values.clear(theirs);
  }
  bool cert = !values.text("server-cert-file").empty();
  if (cert != !values.text("server-key-file").empty()) {
    return "--server-cert-file and --server-key-file must be set together";
  }
  if (!cert) return "";
  put(values, "cert-file", values.text("server-cert-file"));
  return put(values, "key-file", values.text("server-key-file"));
}

// An address of kine as a URL: "host:port", ":port", "tcp://host:port" or "unix://path".
std::string url_of(std::string address, bool tls) {
  size_t end = address.find("://");
  bool socket = address.starts_with("unix://");
  if (end != std::string::npos) address.erase(0, end + 3);
  if (socket) return (tls ? "unixs://" : "unix://") + address;
  if (address.starts_with(':')) address.insert(0, "0.0.0.0");
  return (tls ? "https://" : "http://") + address;
}

// The address by which this machine reaches a listener on any address.
std::string reachable(std::string url) {
  for (std::string_view any : {"//0.0.0.0:", "//[::]:"}) {
    size_t at = url.find(any);
    if (at != std::string::npos) url.replace(at, any.size(), "//127.0.0.1:");
  }
  return url;
}

std::string move_addresses(Values& values) {
  bool tls = !values.text("cert-file").empty();
  if (!values.is_set("listen-client-urls")) {
    std::string url = url_of(values.text("listen-address"), tls);
    std::string error = put(values, "listen-client-urls", url);
    if (error.empty() && !values.is_set("advertise-client-urls")) {
      error = put(values, "advertise-client-urls", reachable(url));
    }
    if (!error.empty()) return "--listen-address: " + error;
  }
  const std::string& metrics = values.text("metrics-bind-address");
  if (!values.is_set("metrics-bind-address") || metrics == "0" || metrics.empty()) return "";
  bool secure = tls && !values.boolean("metrics-ignore-tls-config");
  std::string error = put(values, "listen-metrics-urls", url_of(metrics, secure));
  return error.empty() ? "" : "--metrics-bind-address: " + error;
}

std::string move_rest(Values& values) {
  int64_t connections = values.integer("datastore-max-open-connections");
  if (connections > 0 && base::traits(values.backend()).remote) {
    if (connections < 4) {
      return "--datastore-max-open-connections=" + std::to_string(connections) +
             " is too low: Keelson needs 4 connections";
    }
    put(values, "backend-max-connections", std::to_string(connections));
  }
  if (values.text("log-format") == "plain") put(values, "log-format", "console");
  if (values.boolean("debug")) put(values, "log-level", "debug");
  if (values.is_set("compact-batch-size") && !values.is_set("compaction-batch-limit")) {
    put(values, "compaction-batch-limit", values.text("compact-batch-size"));
  }
  if (values.duration("compact-interval") > base::Duration(0)) {
    put(values, "auto-compaction-retention", values.text("compact-interval"));
  }
  return "";
}

}  // namespace

std::string translate_kine(Values& values) {
  if (!values.is_set("endpoint")) {
    for (const FlagSpec& spec : flag_table()) {
      if (spec.group == FlagGroup::kKine && values.is_set(spec.name)) {
        return "--" + std::string(spec.name) + " is a kine flag and requires --endpoint";
      }
    }
    return "";
  }
  std::string error = check_conflicts(values);
  if (error.empty()) error = read_endpoint(values);
  if (error.empty()) error = move_certificates(values);
  if (error.empty()) error = move_addresses(values);
  if (error.empty()) error = move_rest(values);
  return error;
}

std::string kine_env_name(const FlagSpec& spec) {
  const bool shared = std::ranges::find(kShared, spec.name) != std::end(kShared);
  return spec.group == FlagGroup::kKine || shared ? "KINE_" + env_name(spec.name).substr(5) : "";
}

std::string read_kine_environment(const Sources& sources, Values& values) {
  auto find = [&](const std::string& name) -> const std::string* {
    for (const auto& [key, value] : sources.environment) {
      if (key == name) return value.empty() ? nullptr : &value;
    }
    return nullptr;
  };
  if (!values.is_set("endpoint") && !find("KINE_ENDPOINT")) return "";
  auto table = flag_table();
  for (size_t i = 0; i < table.size(); ++i) {
    const int flag = static_cast<int>(i);
    const std::string key = kine_env_name(table[i]);
    if (key.empty() || values.is_set(flag)) continue;
    const std::string* value = find(key);
    std::string error = value ? values.set(flag, *value) : "";
    if (!error.empty()) return "invalid value for " + key + ": " + error;
  }
  return "";
}

}  // namespace keelson::config
