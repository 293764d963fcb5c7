#include "shim/config/validate.h"

#include <algorithm>
#include <cctype>
#include <nlohmann/json.hpp>

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"
#include "api/base/duration_text.h"
#include "api/base/utf8.h"
#include "shim/config/auto_compaction.h"
#include "shim/config/backend.h"
#include "shim/config/mask.h"
#include "shim/config/ranges.h"
#include "shim/config/text.h"

namespace keelson::config {

namespace {

using std::chrono::milliseconds;

std::string check_bind(const std::vector<Url>& urls) {
  for (const Url& url : urls) {
    if (url.socket_file() || url.host == "localhost") continue;
    if (!is_ip(url.host))
      return "expected IP in URL for binding (" + url.text +
             "); a listen URL takes an IP address, localhost, or 0.0.0.0 for all addresses";
  }
  return "";
}

std::string first_without_host(const std::vector<Url>& urls) {
  for (const Url& url : urls) {
    if (!url.socket_file() && url.host.empty()) return url.text;
  }
  return "";
}

std::string check_addresses(const Config& config) {
  for (const auto* urls : {&config.listen_peer, &config.listen_client, &config.listen_client_http,
                           &config.listen_metrics, &config.listen_console}) {
    std::string error = check_bind(*urls);
    if (!error.empty()) return error;
  }
  std::string bad = first_without_host(config.advertise_peer);
  if (!bad.empty()) {
    return "--initial-advertise-peer-urls " +
           quoted(absl::StrJoin(texts_of(config.advertise_peer), ",")) +
           " must be \"host:port\" (unexpected empty host (" + bad + "))";
  }
  bad = first_without_host(config.advertise_client);
  if (!bad.empty()) {
    return "--advertise-client-urls " +
           quoted(absl::StrJoin(texts_of(config.advertise_client), ",")) +
           " must be in the format \"host:port\", \"unix:/path/to/socket\" or "
           "\"unixs:/path/to/socket\" (unexpected empty host (" +
           bad + "))";
  }
  return "";
}

constexpr uint64_t kLongestTimeout = 50000;  // milliseconds

std::string check_ticks(uint64_t heartbeat, uint64_t election) {
  std::string h = std::to_string(heartbeat), e = std::to_string(election);
  if (heartbeat == 0) return "--heartbeat-interval must be >0 (set to 0ms)";
  if (election == 0) return "--election-timeout must be >0 (set to 0ms)";
  if (election / 5 < heartbeat) {
    return "--election-timeout[" + e +
           "ms] should be at least as 5 times as --heartbeat-interval[" + h + "ms]";
  }
  if (election > kLongestTimeout) {
    return "--election-timeout[" + e + "ms] is too long, and should be set less than 50000ms";
  }
  return "";
}

// Members and their addresses are told in protobuf strings and JSON. A file in an old encoding gave
// names that no client could read, and then no client could list the members.
std::string check_encoding(const Values& values) {
  for (std::string_view flag :
       {"name", "initial-cluster", "initial-advertise-peer-urls", "advertise-client-urls"}) {
    const std::string& text = values.text(flag);
    if (base::is_utf8(text)) continue;
    return "--" + std::string(flag) + "=" + quoted(text) + " contains invalid UTF-8";
  }
  return "";
}

std::string check_tls(const Values& values) {
  auto known = [](const std::string& v) { return v == "TLS1.2" || v == "TLS1.3"; };
  const std::string& low = values.text("tls-min-version");
  const std::string& high = values.text("tls-max-version");
  for (const std::string& version : {low, high}) {
    if (!version.empty() && !known(version)) {
      return "unexpected TLS version " + quoted(version) + " (must be one of: TLS1.2, TLS1.3)";
    }
  }
  if (!high.empty() && low > high) {
    return "min version (" + low + ") is greater than max version (" + high + ")";
  }
  if (low == "TLS1.3" && !values.text("cipher-suites").empty()) {
    return "cipher suites cannot be configured when only TLS1.3 is enabled";
  }
  return "";
}

// False if the setting cannot have this value. `name` is in lower case.
bool set_rotation(const std::string& name, const nlohmann::json& value, LogConfig& log) {
  if (value.is_null()) return true;
  const auto set_flag = [&](bool& flag) {
    if (value.is_boolean()) flag = value.get<bool>();
    return value.is_boolean();
  };
  const auto set_limit = [&](uint64_t& limit) {
    limit = value.is_number_unsigned() ? value.get<uint64_t>() : 0;  // below 0 is no limit
    return value.is_number_integer();
  };
  // With a negative size etcd starts, but drops every line.
  if (name == "maxsize") return value.is_number_unsigned() && set_limit(log.rotate_max_size_mb);
  if (name == "maxage") return set_limit(log.rotate_max_age_days);
  if (name == "maxbackups") return set_limit(log.rotate_max_backups);
  if (name == "localtime") return set_flag(log.rotate_local_time);
  if (name == "compress") return set_flag(log.rotate_compress);
  return true;
}

// Reads as Go's encoding/json does: names match in any case, the last value of a name counts, and
// unknown names and null are ignored. The parser's callback sees the members in their order.
std::string read_rotation(const std::string& text, LogConfig& log) {
  using Json = nlohmann::json;
  std::string name;
  bool values_fit = true;
  const auto on_event = [&](int depth, Json::parse_event_t event, const Json& value) {
    if (depth != 1) return true;
    if (event == Json::parse_event_t::key) {
      name = absl::AsciiStrToLower(value.get<std::string>());
    } else if (!set_rotation(name, value, log)) {
      values_fit = false;
    }
    return true;
  };
  const Json settings = Json::parse(text, on_event, /*allow_exceptions=*/false);
  if (values_fit && (settings.is_object() || settings.is_null())) return "";
  return "invalid --log-rotation-config-json " + quoted(text) +
         "; expected a JSON object with the numbers maxsize (MiB), maxage (days) and maxbackups, "
         "and the booleans localtime and compress";
}

std::string read_log(const Values& values, LogConfig& log) {
  if (values.text("logger") != "zap")
    return "unknown logger option " + quoted(values.text("logger")) + "; expected zap";
  const std::string& format = values.text("log-format");
  if (format != "json" && format != "console") {
    return "unknown log format: " + format + ", supported values json, console";
  }
  log.console = format == "console";
  log.outputs = values.list("log-outputs");
  if (log.outputs.empty()) log.outputs = {""};
  std::sort(log.outputs.begin(), log.outputs.end());
  log.outputs.erase(std::unique(log.outputs.begin(), log.outputs.end()), log.outputs.end());
  auto has = [&](std::string_view name) {
    return std::find(log.outputs.begin(), log.outputs.end(), name) != log.outputs.end();
  };
  if (log.outputs.size() > 1 && has("default")) {
    return "--log-outputs cannot combine \"default\" with other outputs; use stderr instead";
  }
  log.rotate = values.boolean("enable-log-rotation");
  if (!log.rotate) return "";
  const size_t streams = has("default") + has("stderr") + has("stdout");
  const size_t files = log.outputs.size() - streams;  // as in etcd, the journal counts as one
  if (files > 1 || (files == 0 && streams == 1)) {
    return "--log-outputs requires a single file path when --enable-log-rotation is set";
  }
  return read_rotation(values.text("log-rotation-config-json"), log);
}

// `side` is "" for clients, and "peer-" for peers.
void read_tls(const Values& values, const std::string& side, ClientTls& tls) {
  const bool is_peer = !side.empty();
  tls.cert_file = values.text(side + "cert-file");
  tls.key_file = values.text(side + "key-file");
  tls.trusted_ca_file = values.text(side + "trusted-ca-file");
  tls.crl_file = values.text(is_peer ? "peer-crl-file" : "client-crl-file");
  tls.client_cert_auth = values.boolean(side + "client-cert-auth");
  tls.allowed_common_names = values.list(is_peer ? "peer-cert-allowed-cn" : "yaml:allowed-cn");
  tls.allowed_hostnames =
      values.list(is_peer ? "peer-cert-allowed-hostname" : "client-cert-allowed-hostname");
  tls.cipher_suites = values.list("cipher-suites");
  tls.min_version = values.text("tls-min-version");
  tls.max_version = values.text("tls-max-version");
  tls.auto_tls = values.boolean(side + "auto-tls");
  tls.self_signed_years = values.number("self-signed-cert-validity");
}

void read_peer_tls(const Values& values, PeerTls& tls) {
  read_tls(values, "peer-", tls);
  tls.check_origin = !values.boolean("peer-skip-client-san-verification");
  tls.client_cert_file = values.text("peer-client-cert-file");
  tls.client_key_file = values.text("peer-client-key-file");
}

// What is not built and matters: refused unless it has its default.
std::string check_refused(const Values& values) {
  auto table = flag_table();
  for (size_t i = 0; i < table.size(); ++i) {
    int flag = static_cast<int>(i);
    if (table[i].handling != Handling::kRefused || values.is_default(flag)) continue;
    std::string name(table[i].name.starts_with("yaml:") ? table[i].yaml : table[i].name);
    return "--" + name + " is not supported: " + std::string(table[i].help);
  }
  return "";
}

std::string check_rest(const Values& values) {
  if (values.text("discovery-fallback") == "proxy") {
    return "v2 proxy is deprecated, and --discovery-fallback can't be configured as \"proxy\"";
  }
  if (values.duration("compact-hash-check-time").count() <= 0) {
    return "--compact-hash-check-time must be >0 (set to " +
           base::duration_text(values.duration("compact-hash-check-time")) + ")";
  }
  if (values.number("io-threads") > 1024) return "--io-threads must be at most 1024";
  const bool asks_for_sealing =
      values.is_set("encryption-seal-snapshots") && values.boolean("encryption-seal-snapshots");
  if (asks_for_sealing && values.text("encryption-config").empty())
    return "--encryption-seal-snapshots requires --encryption-config";
  return "";
}

void note_warned(const Values& values, std::vector<Note>& notes) {
  auto table = flag_table();
  for (size_t i = 0; i < table.size(); ++i) {
    int flag = static_cast<int>(i);
    if (table[i].handling != Handling::kWarned || !values.is_set(flag)) continue;
    std::string name(table[i].name.starts_with("yaml:") ? table[i].yaml : table[i].name);
    notes.push_back({base::LogLevel::kWarn,
                     "flag is accepted but has no effect",
                     {{"flag", name}, {"value", masked_value(name, values.text(flag))}}});
  }
}

// Those that are not as they are by themselves, and do nothing.
void note_gates(const std::vector<std::pair<std::string, bool>>& gates, std::vector<Note>& notes) {
  std::string idle;
  for (size_t i = 0; i < gates.size(); ++i) {
    const auto& [name, on] = gates[i];
    if (gate_table()[i].built || on == gate_table()[i].fallback) continue;
    idle += (idle.empty() ? "" : ",") + name + (on ? "=true" : "=false");
  }
  if (idle.empty()) return;
  notes.push_back({base::LogLevel::kWarn,
                   "flag is accepted but has no effect",
                   {{"flag", "feature-gates"}, {"value", idle}}});
}

std::vector<std::pair<std::string, bool>> resolve_gates(const std::string& text) {
  std::vector<std::pair<std::string, bool>> given, out;
  parse_gates(text, given);
  auto find = [&](std::string_view name) -> const bool* {
    for (auto it = given.rbegin(); it != given.rend(); ++it) {
      if (it->first == name) return &it->second;
    }
    return nullptr;
  };
  for (const GateSpec& gate : gate_table()) {
    const bool* own = find(gate.name);
    const bool* all = find(gate.stage == "ALPHA" ? "AllAlpha" : "AllBeta");
    out.emplace_back(gate.name, own ? *own : all ? *all : gate.fallback);
  }
  return out;
}

std::string check_gates(const std::vector<std::pair<std::string, bool>>& gates) {
  auto on = [&](std::string_view name) {
    return std::any_of(gates.begin(), gates.end(),
                       [&](const auto& gate) { return gate.first == name && gate.second; });
  };
  if (!on("LeaseCheckpointPersist") || on("LeaseCheckpoint")) return "";
  return "enabling feature gate LeaseCheckpointPersist requires enabling feature gate "
         "LeaseCheckpoint";
}

// What is said of TLS and has no effect may be meant, and may be a mistake.
void note_tls(const Config& config, std::vector<Note>& notes) {
  const bool files = !config.tls.cert_file.empty() || !config.tls.key_file.empty();
  const bool clients = config.tls.client_cert_auth || !config.tls.trusted_ca_file.empty();
  if (config.tls.auto_tls && files) {
    notes.push_back({base::LogLevel::kWarn, "ignoring client auto TLS since certs given", {}});
  }
  auto warn = [&](const char* message, const Url& url) {
    notes.push_back({base::LogLevel::kWarn, message, {{"client-url", url.text}}});
  };
  for (const auto* urls : {&config.listen_client, &config.listen_client_http}) {
    for (const Url& url : *urls) {
      if (url.tls()) continue;
      if (files) {
        warn(
            "scheme is http or unix while key and cert files are present; ignoring key and cert "
            "files",
            url);
      }
      if (clients) {
        warn(
            "scheme is http or unix while --client-cert-auth is enabled; ignoring client cert "
            "auth for this URL",
            url);
      }
    }
  }
}

// Bounded, so that what check_ticks() refuses can be counted in nanoseconds too.
milliseconds ticks(const Values& values, std::string_view name) {
  return milliseconds(std::min<uint64_t>(values.number(name), kLongestTimeout + 1));
}

// etcd leaves this limit to its gRPC library, which takes 0 as the largest number.
uint32_t streams(const Values& values) {
  auto most = static_cast<uint32_t>(values.number("max-concurrent-streams"));
  return most == 0 ? UINT32_MAX : most;
}

void fill(Config& config) {
  const Values& values = config.values;
  config.name = values.text("name");
  config.data_dir = values.text("data-dir");
  config.backend = values.backend();
  config.listen_client = values.urls("listen-client-urls");
  config.listen_client_http = values.urls("listen-client-http-urls");
  config.listen_metrics = values.urls("listen-metrics-urls");
  config.listen_console = values.urls("listen-console-urls");
  config.listen_peer = values.urls("listen-peer-urls");
  config.advertise_client = values.urls("advertise-client-urls");
  config.advertise_peer = values.urls("initial-advertise-peer-urls");
  config.initial_cluster = values.text("initial-cluster");
  config.cluster_token = values.text("initial-cluster-token");
  config.heartbeat = ticks(values, "heartbeat-interval");
  config.election_timeout = ticks(values, "election-timeout");
  config.limits.max_txn_ops = values.number("max-txn-ops");
  config.limits.max_request_bytes = values.number("max-request-bytes");
  config.limits.max_concurrent_streams = streams(values);
  config.gates = resolve_gates(values.text("feature-gates"));
  read_tls(values, "", config.tls);
  read_peer_tls(values, config.peer_tls);
}

void fill_defaults(Config& config, std::vector<Note>& notes) {
  bool on_disk = base::traits(config.backend).has_files() || config.makes_certificate();
  if (on_disk && config.data_dir.empty()) {
    config.data_dir = config.name + ".etcd";
    notes.push_back({base::LogLevel::kWarn,
                     "'data-dir' was empty; using default",
                     {{"data-dir", config.data_dir}}});
  }
  // Without --initial-cluster the cluster is this member with its own addresses.
  if (!config.values.is_set("initial-cluster") || config.initial_cluster.empty()) {
    config.initial_cluster.clear();
    for (const Url& url : config.advertise_peer) {
      config.initial_cluster.append(config.initial_cluster.empty() ? "" : ",")
          .append(config.name + "=" + url.text);
    }
  }
  base::Duration progress = config.values.duration("watch-progress-notify-interval");
  if (progress.count() > 0 && progress < milliseconds(100)) {
    notes.push_back({base::LogLevel::kWarn,
                     "adjusting watch progress notify interval to minimum period",
                     {{"min-watch-progress-notify-interval", "100ms"}}});
    progress = milliseconds(100);
  }
  config.watch_progress_interval = progress.count() > 0 ? progress : std::chrono::minutes(10);
}

}  // namespace

bool parse_log_level(std::string_view text, base::LogLevel& out) {
  std::string lower(text);
  for (char& c : lower) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  bool one_case = text == lower || std::none_of(text.begin(), text.end(), [](unsigned char c) {
                    return std::islower(c) != 0;
                  });
  using base::LogLevel;
  constexpr std::pair<std::string_view, LogLevel> kLevels[] = {
      {"debug", LogLevel::kDebug}, {"", LogLevel::kInfo},       {"info", LogLevel::kInfo},
      {"warn", LogLevel::kWarn},   {"error", LogLevel::kError}, {"dpanic", LogLevel::kPanic},
      {"panic", LogLevel::kPanic}, {"fatal", LogLevel::kFatal},
  };
  for (const auto& [name, level] : kLevels) {
    if (!one_case || name != lower) continue;
    out = level;
    return true;
  }
  return false;
}

std::string validate(bool from_file, Config& config, std::vector<Note>& notes) {
  const Values& values = config.values;
  std::string error = read_log(values, config.log);
  if (!error.empty()) return error;
  parse_log_level(values.text("log-level"), config.log.level);
  adjust_to_ranges(config.values, notes);
  fill(config);
  if (from_file && config.tls.self_signed_years == 0) config.tls.self_signed_years = 1;
  // In a file etcd lets the default stand; on the command line it does not.
  bool unset = values.is_set("listen-client-urls") && !values.is_set("advertise-client-urls");
  if (unset && !from_file) {
    return "--advertise-client-urls is required when --listen-client-urls is set explicitly";
  }
  error = check_encoding(values);
  if (error.empty()) error = check_addresses(config);
  if (error.empty()) {
    error = check_ticks(values.number("heartbeat-interval"), values.number("election-timeout"));
  }
  if (error.empty()) error = check_rest(values);
  if (error.empty()) error = read_discovery(values, config.discovery);
  if (error.empty()) {
    error = parse_auto_compaction(values.text("auto-compaction-mode"),
                                  values.text("auto-compaction-retention"), config.auto_compaction);
  }
  if (error.empty()) error = check_gates(config.gates);
  if (error.empty()) error = check_tls(values);
  if (error.empty()) error = check_refused(values);
  if (!error.empty()) return error;
  note_warned(values, notes);
  note_gates(config.gates, notes);
  note_tls(config, notes);
  fill_defaults(config, notes);
  return read_backend(config, notes);
}

}  // namespace keelson::config
