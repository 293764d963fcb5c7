// What the configuration says about the cluster that a first start makes.
#include <algorithm>
#include <map>
#include <set>

#include "absl/strings/str_join.h"
#include "shim/config/config.h"
#include "shim/config/text.h"

namespace keelson::config {

namespace {

// The same address under the two names that mean this machine.
std::string canonical(const std::string& url) {
  std::string out = url;
  size_t at = out.find("//localhost:");
  if (at != std::string::npos) out.replace(at, 11, "//127.0.0.1");
  return out;
}

// "a=url,a=url,b=url" by name, addresses sorted.
std::string read_cluster(const std::string& text,
                         std::map<std::string, std::vector<std::string>>& out) {
  for (std::string_view piece : split(text, ',')) {
    size_t equals = piece.find('=');
    std::string name(piece.substr(0, equals));
    std::string_view address = equals == std::string_view::npos ? "" : piece.substr(equals + 1);
    Url url;
    std::string error = parse_url(address, url);
    if (!error.empty())
      return "invalid --initial-cluster entry " + quoted(piece) + ": " +
             (address.empty() ? "it has no URL" : error) +
             "; expected NAME=URL, such as m1=https://10.0.0.1:2380";
    out[name].push_back(url.text);
  }
  for (auto& [name, urls] : out) std::sort(urls.begin(), urls.end());
  return "";
}

bool has_duplicates(const std::map<std::string, std::vector<std::string>>& members) {
  std::set<std::string> seen;
  for (const auto& [name, urls] : members) {
    for (const std::string& url : urls) {
      if (!seen.insert(url).second) return true;
    }
  }
  return false;
}

}  // namespace

std::string check_bootstrap(
    const Config& config, std::vector<InitialMember>& out,
    const std::function<bool(const std::vector<std::string>& urls)>& is_own) {
  const bool joins = config.values.text("initial-cluster-state") == "existing";
  if (joins && !base::traits(config.backend).raft) {
    return "--initial-cluster-state=existing requires --backend=native; other backends do not form "
           "Raft clusters";
  }
  std::map<std::string, std::vector<std::string>> members;
  std::string error = read_cluster(config.initial_cluster, members);
  if (!error.empty()) return error;
  auto own = members.find(config.name);
  if (own == members.end() || config.name.empty()) {
    return "couldn't find local name " + quoted(config.name) +
           " in the initial cluster configuration; --initial-cluster must list --name";
  }
  if (members.size() > 1 && !base::traits(config.backend).raft) {
    return "--initial-cluster with " + std::to_string(members.size()) +
           " members requires --backend=native; other backends do not form Raft clusters";
  }
  if (has_duplicates(members)) {
    return "initial cluster " + config.initial_cluster + " has duplicate url";
  }
  std::vector<std::string> advertised = texts_of(config.advertise_peer);
  const std::vector<std::string>& given = own->second;
  bool same = std::equal(
      given.begin(), given.end(), advertised.begin(), advertised.end(),
      [](const std::string& a, const std::string& b) { return canonical(a) == canonical(b); });
  same = same || (is_own && is_own(given));
  if (!same) {
    std::string extra;
    for (const std::string& url : given) {
      if (std::find(advertised.begin(), advertised.end(), url) != advertised.end()) continue;
      extra.append(extra.empty() ? "" : ",").append(config.name + "=" + url);
    }
    if (extra.empty()) {
      return "--initial-advertise-peer-urls has " + absl::StrJoin(advertised, ",") +
             " but missing from --initial-cluster=" + config.initial_cluster;
    }
    return "--initial-cluster has " + extra +
           " but missing from --initial-advertise-peer-urls=" + absl::StrJoin(advertised, ",");
  }
  out.clear();
  for (auto& [name, urls] : members) out.push_back({name, urls});
  return "";
}

std::string check_listeners(const Config& config) {
  if (config.tls.auto_tls) return "";
  for (const auto* urls : {&config.listen_client, &config.listen_client_http}) {
    for (const Url& url : *urls) {
      if (url.tls() && config.tls.cert_file.empty() && config.tls.key_file.empty()) {
        return "TLS key/cert (--cert-file, --key-file) must be provided for client url " +
               url.text + " with HTTPS scheme";
      }
    }
  }
  for (const Url& url : config.listen_console) {
    if (url.tls() && config.tls.cert_file.empty() && config.tls.key_file.empty())
      return "--listen-console-urls " + url.text + " requires --cert-file and --key-file";
  }
  for (const Url& url : config.listen_metrics) {
    if (url.tls() && config.tls.cert_file.empty() && config.tls.key_file.empty()) {
      return "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure "
             "url " +
             url.text;
    }
  }
  return "";
}

bool Config::gate(std::string_view which) const {
  return std::any_of(gates.begin(), gates.end(),
                     [&](const auto& gate) { return gate.first == which && gate.second; });
}

bool Config::makes_certificate() const {
  const bool given = !tls.cert_file.empty() || !tls.key_file.empty();
  auto any = [](const std::vector<Url>& urls) {
    return std::any_of(urls.begin(), urls.end(), [](const Url& url) { return url.tls(); });
  };
  return tls.auto_tls && !given &&
         (any(listen_client) || any(listen_client_http) || any(listen_metrics) ||
          any(listen_console));
}

int64_t Config::min_lease_ttl_seconds() const {
  // Whole ticks, as etcd counts them.
  int64_t ticks = election_timeout / heartbeat;
  base::Duration shortest = (3 * ticks / 2) * heartbeat;
  return std::chrono::ceil<std::chrono::seconds>(shortest).count();
}

}  // namespace keelson::config
